//! Functions that expressions may call, by name; whoever runs a flow carries them out.

use std::ops::RangeInclusive;

use serde::{Deserialize, Serialize};

macro_rules! functions {
    ($($variant:ident $name:literal takes $takes:expr, $what:literal;)*) => {
        /// A function.
        #[derive(Clone, Copy, PartialEq, Eq, Debug, Serialize, Deserialize)]
        pub enum Function { $(#[doc = $what] $variant,)* }

        impl Function {
            /// All of them.
            pub const ALL: &[Self] = &[$(Self::$variant,)*];

            /// Its name in plans.
            pub const fn name(self) -> &'static str {
                match self { $(Self::$variant => $name,)* }
            }

            /// How many values it takes.
            pub const fn takes(self) -> RangeInclusive<u8> {
                match self { $(Self::$variant => $takes,)* }
            }
        }
    };
}

functions! {
    Uuid "uuid" takes 0..=0, "A random UUID, another every time.";
    Random "random" takes 2..=2, "A whole number between two, both included.";
    RandomString "random_string" takes 1..=1, "So many random letters and digits.";
    Pick "pick" takes 1..=255, "One of its values, or of the members of a list.";
    Member "member" takes 2..=2, "The member of a list by its place, or of an object by name.";
    Now "now" takes 0..=0, "Milliseconds since 1970.";
    Rfc3339 "rfc3339" takes 0..=1, "The time, or that so many milliseconds after 1970.";
    Join "join" takes 1..=255, "Its values as one text; members of a list with a text between.";
    Base64 "base64" takes 1..=2, "A text in base64: `std`, `rawstd`, `url` or `rawurl`.";
    Base64Decode "base64_decode" takes 1..=1, "The text that base64 stands for.";
    Url "url" takes 1..=1, "A text, percent-encoded.";
    Sha1 "sha1" takes 1..=2, "The SHA-1 of a text: `hex`, `base64`, `base64url` or `base64rawurl`.";
    Sha256 "sha256" takes 1..=2, "Its SHA-256.";
    Sha512 "sha512" takes 1..=2, "Its SHA-512.";
    HmacSha256 "hmac_sha256" takes 2..=3, "Of a key and a text, as those.";
    HmacSha512 "hmac_sha512" takes 2..=3, "The same with SHA-512.";
    Stringify "stringify" takes 1..=1, "A value as JSON, a text between quotes.";
    Upper "upper" takes 1..=1, "A text in upper case.";
    Lower "lower" takes 1..=1, "A text in lower case.";
    Trim "trim" takes 1..=1, "A text without the space around it.";
    Replace "replace" takes 3..=3, "A text with every one of a part replaced by another.";
    Length "length" takes 1..=1, "How many members a list has, or characters a text.";
    Extract "extract" takes 2..=2, "What a regular expression finds in a text, or its group.";
    Matches "matches" takes 2..=2, "Whether a regular expression is found in a text.";
    Round "round" takes 1..=1, "The nearest whole number, halves away from zero.";
    RandomMatch "random_match" takes 1..=1, "A random text that a regular expression matches.";
}

impl Function {
    /// The function of that name.
    pub fn from_name(name: &str) -> Option<Self> {
        Self::ALL.iter().copied().find(|function| function.name() == name)
    }
}
