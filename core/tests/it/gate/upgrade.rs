//! A newer format is written only once everybody has said, just now, that it reads it.

use hyperscale_core::api::{Admin, AdminReply, Command, Reply};
use hyperscale_core::directory::{Amendment, Objection};
use hyperscale_core::effect::Effect;
use hyperscale_core::format::Format;
use hyperscale_core::wire::{FormatMessage, Formats, Message};

use super::world::*;

const UPGRADED: Formats = Formats { agreed: Format::OLDEST, newest: Format::NEWEST };

/// Gives the number of the poll.
fn finalize(world: &mut World) -> u64 {
    let effects = world.step(called(1, Command::Admin(Admin::Finalize)));
    let asked = effects.iter().find_map(|effect| match effect {
        Effect::Send { msg, .. } => match **msg {
            Message::Formats(FormatMessage::Ask { poll }) => Some(poll),
            _ => None,
        },
        _ => None,
    });
    asked.expect("managers are asked")
}

fn use_newest(world: &mut World) -> Reply {
    world.ask(Command::Admin(Admin::Amend(Box::new(Amendment::ReplaceAfter(60 * S)))))
}

#[test]
fn one_who_is_silent_older_or_answers_another_poll_holds_it_up() {
    let older = Formats { newest: Format::OLDEST, ..UPGRADED };
    for west in [None, Some((0, older)), Some((1, UPGRADED))] {
        let mut world = World::led(2);
        let poll = finalize(&mut world);
        let mut left = world.run(received(EAST, FormatMessage::Tell { poll, formats: UPGRADED }));
        if let Some((other, formats)) = west {
            let told = FormatMessage::Tell { poll: poll ^ other, formats };
            left.extend(world.run(received(WEST, told)));
        }
        left.extend(world.wake_until(4 * S).into_iter().map(|(_, line)| line));
        assert!(left.iter().any(|line| line.contains("Formats(Format(12), [")), "{left:?}");
        let refused = Reply::Admin(AdminReply::Objected(Objection::NotFinalized));
        assert_eq!(use_newest(&mut world), refused);
    }
}

#[test]
fn what_is_agreed_reaches_managers_and_outlives_a_restart() {
    let mut world = World::led(2);
    let poll = finalize(&mut world);
    world.run(received(EAST, FormatMessage::Tell { poll, formats: UPGRADED }));
    let left = world.run(received(WEST, FormatMessage::Tell { poll, formats: UPGRADED }));
    let told = left.iter().filter(|line| line.contains("Raise(Format(13))"));
    assert_eq!(told.count(), 2, "{left:?}");
    assert_eq!(use_newest(&mut world), Reply::Admin(AdminReply::Done));
    let snapshot = world.written().snapshot.expect("for an older build to find");
    assert_eq!(snapshot.1.ledger.format(), Format::NEWEST);
    world.crash();
    assert_eq!(world.node.role().format(), Format::NEWEST);
}

#[test]
fn only_a_gate_of_the_group_has_it_finalized() {
    let mut world = World::led(1);
    world.run(received(EAST, FormatMessage::Raise(Format::NEWEST)));
    assert_eq!(world.node.role().format(), Format::OLDEST);
}
