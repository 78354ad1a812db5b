#include "audit/saved/ledger_json.h"

#include "audit/saved/file.h"
#include "log/typed.h"

#define POSITION(X) X(inherited_cnt) X(broken_first) X(broken_cnt) X(checked_next) X(version)
#define NUMBERS(X)  X(first) X(last) X(time_ms) X(rules) X(count)
#define HASHES(X)   X(id) X(report) X(previous)

static void write_note(struct dsdn_text *t, const struct ledger_note *note)
{
    dsdn_text_open(t, '{');
    dsdn_text_member_decimal(t, "kind", note->kind);
    dsdn_text_member_decimal(t, "out_of_fuel", note->out_of_fuel);
#define X(name) dsdn_text_member_decimal(t, #name, note->name);
    NUMBERS(X)
#undef X
#define X(name)                                                                                              \
    if (!dsdn_zero32(note->name)) dsdn_text_member_hex(t, #name, note->name, 32);
    HASHES(X)
#undef X
    dsdn_text_member_string(t, "name", note->name);
    dsdn_text_member_string(t, "text", note->text);
    dsdn_text_close(t, '}');
}

void ledger_checks_write(struct dsdn_text *t, const struct ledger_checks *checks)
{
    if (!checks->at.version) return;
    dsdn_text_key(t, "ledger");
    dsdn_text_open(t, '{');
#define X(name) dsdn_text_member_decimal(t, #name, checks->at.name);
    POSITION(X)
#undef X
    dsdn_text_key(t, "notes");
    dsdn_text_open(t, '[');
    for (uint64_t i = 0; i < checks->at.cnt; i++) write_note(t, &checks->notes[i]);
    dsdn_text_close(t, ']');
    dsdn_text_close(t, '}');
}

/* It goes into reports as it is. */
static bool read_text(const json_t *object, const char *key, char *out, size_t cap)
{
    const char *text = json_string_value(json_object_get(object, key));
    if (!text || strlen(text) >= cap) return false;
    memcpy(out, text, strlen(text) + 1);
    out[dsdn_shown(out, strlen(out))] = 0;
    return true;
}

static bool read_note(struct ledger_note *note, const json_t *object)
{
    uint64_t kind, out_of_fuel;
    bool good = member_number(object, "kind", &kind) && member_number(object, "out_of_fuel", &out_of_fuel);
    if (!good || kind >= NOTE_KINDS) return false;
    *note = (struct ledger_note){.kind = (enum ledger_note_kind)kind, .out_of_fuel = out_of_fuel != 0};
#define X(name) good = good && member_number(object, #name, &note->name);
    NUMBERS(X)
#undef X
#define X(name) good = good && (!json_object_get(object, #name) || member_hash(object, #name, note->name));
    HASHES(X)
#undef X
    return good && note->first <= note->last && read_text(object, "name", note->name, sizeof note->name) &&
           read_text(object, "text", note->text, sizeof note->text);
}

bool ledger_checks_read(struct ledger_checks *checks, const json_t *object, uint64_t next)
{
    const json_t *ledger = json_object_get(object, "ledger"), *notes = json_object_get(ledger, "notes");
    struct ledger_position *at = &checks->at;
    if (!ledger) return true;
    bool good = json_is_array(notes);
#define X(name) good = good && member_number(ledger, #name, &at->name);
    POSITION(X)
#undef X
    for (size_t i = 0; good && i < json_array_size(notes); i++) {
        struct ledger_note note;
        good = read_note(&note, json_array_get(notes, i)) && note.last < next &&
               !ledger_checks_add(checks, &note, NULL);
    }
    return good && at->version && at->checked_next <= next && at->inherited_cnt <= at->cnt &&
           at->broken_first <= at->cnt && at->broken_cnt <= at->cnt - at->broken_first;
}
