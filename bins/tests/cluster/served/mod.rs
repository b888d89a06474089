//! Clusters of `hyperscale serve`. These tests mostly wait, and may run side by side.

mod access;
mod crowds;
mod hostile;
mod life;
mod page;
mod upgrade;
