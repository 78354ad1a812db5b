//! Writes the schema to the output, one method for each kind of line. The host checks it.
#![allow(missing_docs)]

use crate::value::{Column, Field};
use crate::{host::write_output, ledger::Detail};

const INTERFACE: u32 = 1;
const SIGNED: u32 = 2;

enum Tag {
    Ledger = 1,
    Table = 2,
    Column = 3,
    Index = 4,
    Event = 6,
    Field = 7,
    Version = 8,
    Inserts = 9,
    Deadline = 12,
    Code = 13,
    Invariant = 14,
    Migration = 15,
    Hook = 16,
    Books = 17,
    Balance = 18,
    Strict = 19,
}

pub enum Part {
    Key,
    Value,
    Added,
}

pub struct Schema {
    name: &'static str,
}

impl Schema {
    pub fn begin(name: &'static str, rules: u32) -> Self {
        line(Tag::Ledger, &[INTERFACE, rules]).name(name);
        Self { name }
    }

    pub fn strict(&self, since: u32) {
        line(Tag::Strict, &[since]);
    }

    pub fn table(&self, id: u32, name: &str, role: Option<(&str, u32)>, doc: &str) {
        let (role, role_id) = role.unwrap_or((self.name, 1));
        line(Tag::Table, &[id, role_id, 0]).snake_case(name).name(role).doc(doc, &[]);
    }

    pub fn column<T: Column>(&self, part: Part, name: &str, doc: &str) {
        line(Tag::Column, &[T::COLUMN_KIND, T::SIZE, part as u32]).name(name).doc(doc, T::NAMES);
    }

    pub fn index(&self, name: &str, columns: &[u32]) {
        let column = |i: usize| columns.get(i).copied().unwrap_or(0);
        line(Tag::Index, &[columns.len() as u32, column(0), column(1), column(2)]).name(name);
    }

    pub fn event(&self, number: u32, version: u32, since: u32, name: &str, doc: &str) {
        line(Tag::Event, &[number, version, SIGNED, since]).name(name).snake_case(name).name(self.name).doc("a user", &[]).doc(doc, &[]);
    }

    pub fn field<T: Field>(&self, version: u32, name: &str, doc: &str) {
        line(Tag::Field, &[T::FIELD_KIND, T::BOUND, version, 0]).name(name).doc(doc, T::NAMES);
    }

    pub fn version(&self, version: u32, since: u32) {
        line(Tag::Version, &[version, since]);
    }

    pub fn inserts(&self, table: u32, rows: u32) {
        line(Tag::Inserts, &[table, rows, 0]).name("");
    }

    pub fn deadline(&self, kind: u32, name: &str, doc: &str) {
        line(Tag::Deadline, &[kind]).snake_case(name).doc(doc, &[]);
    }

    pub fn code(&self, code: u32, name: &str, doc: &str) {
        line(Tag::Code, &[code]).name(name).doc(doc, &[]);
    }

    pub fn invariant(&self, name: &str, doc: &str) {
        line(Tag::Invariant, &[]).name(name).doc(doc, &[]);
    }

    pub fn migration(&self, rules: u32) {
        line(Tag::Migration, &[rules]);
    }

    pub fn hook<F>(&self, entry: u32, _function: F) {
        line(Tag::Hook, &[entry]);
    }

    pub fn books(&self, unit: &str, decimals: u32, since: u32) {
        line(Tag::Books, &[decimals, since]).name(unit);
    }

    pub fn balance(&self, table: &str, column: &str) {
        line(Tag::Balance, &[]).snake_case(table).name(column);
    }
}

/// A line whose texts follow. Nothing here is inlined, because it runs once and the module is published.
struct Line;

#[inline(never)]
fn line(tag: Tag, numbers: &[u32]) -> Line {
    write_output(&[tag as u8]);
    for number in numbers {
        write_output(&number.to_le_bytes());
    }
    Line
}

impl Line {
    #[inline(never)]
    fn name(self, name: &str) -> Self {
        write_output(name.strip_prefix("r#").unwrap_or(name).as_bytes());
        self.end_text()
    }

    #[inline(never)]
    fn snake_case(self, name: &str) -> Self {
        write_snake_case(name);
        self.end_text()
    }

    /// A description ends with the values of its enumeration.
    #[inline(never)]
    fn doc(self, doc: &str, values: &[&str]) -> Self {
        write_output(doc.strip_prefix(' ').unwrap_or(doc).as_bytes());
        for (number, name) in values.iter().enumerate() {
            write!(Detail, " [{number}=");
            write_snake_case(name);
            write_output(b"]");
        }
        self.end_text()
    }

    fn end_text(self) -> Self {
        write_output(&[0]);
        self
    }
}

fn write_snake_case(name: &str) {
    let mut previous = b'_';
    for byte in name.bytes() {
        if byte.is_ascii_uppercase() && (previous.is_ascii_lowercase() || previous.is_ascii_digit()) {
            write_output(b"_");
        }
        write_output(&[byte.to_ascii_lowercase()]);
        previous = byte;
    }
}
