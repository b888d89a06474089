//! Clusters of `hyperscale serve`. These tests mostly wait, and may run side by side.

mod access;
mod contained;
mod crowds;
mod hoards;
mod hostile;
mod life;
mod outputs;
mod page;
mod upgrade;
