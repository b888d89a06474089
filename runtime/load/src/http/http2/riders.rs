//! The requests on a connection, each in a place that is used again.

use super::rider::Rider;

#[derive(Debug, Default)]
pub(super) struct Riders {
    /// The stream of each place; 0: nobody has it.
    ids: Vec<u32>,
    all: Vec<Rider>,
}

impl Riders {
    /// A place for a stream. What was in it is for the caller to replace.
    pub(super) fn add(&mut self, id: u32) -> &mut Rider {
        let place = self.ids.iter().position(|known| *known == 0).unwrap_or_else(|| {
            self.ids.push(0);
            self.all.push(Rider::default());
            self.all.len() - 1
        });
        self.ids[place] = id;
        &mut self.all[place]
    }

    pub(super) fn of(&mut self, id: u32) -> Option<&mut Rider> {
        let place = self.ids.iter().position(|known| *known == id)?;
        self.all.get_mut(place)
    }

    /// Gives the place of a stream back.
    pub(super) fn remove(&mut self, id: u32) -> Option<&mut Rider> {
        let place = self.ids.iter().position(|known| *known == id)?;
        self.ids[place] = 0;
        self.all.get_mut(place)
    }

    /// Whether there are several.
    pub(super) fn are_many(&self) -> bool {
        self.ids.iter().filter(|id| **id != 0).nth(1).is_some()
    }

    pub(super) fn iter_mut(&mut self) -> impl Iterator<Item = &mut Rider> {
        self.ids.iter().zip(&mut self.all).filter(|(id, _)| **id != 0).map(|(_, rider)| rider)
    }
}
