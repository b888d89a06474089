//! Machines that come and go, with real gates and managers in the seats that the autopilot gives
//! them. `MACHINE_SEEDS=500` runs more histories than every run of the tests has time for.

mod directed;
mod judge;
mod random;
mod seated;
mod world;
