#include "views/words/summary.h"

#include "log/choice.h"
#include "log/kind.h"
#include "roles/delegation/queries.h"
#include "roles/dsdn.h"
#include "roles/storage/queries.h"
#include "roles/work/queries.h"
#include "views/reports/account.h"
#include "views/address.h"
#include "views/amounts.h"
#include "views/reports/proposals.h"

#include <inttypes.h>
#include <stdio.h>

enum { TOKEN_PLACES = 8, USD_PLACES = 9, WORDS_MAX = 4096, PLACEHOLDER_MAX = 48, SHORT_ID_BYTES = 6 };

#define ALWAYS           false, NULL, 0
#define RECEIVED         true, "to", 0
#define IF(field, value) false, #field, value
static const struct wording {
    uint32_t event;
    bool received;
    const char *field;
    uint64_t value;
    const char *applied, *rejected, *rest;
} wordings[] = {
#define SUMMARY(event, condition, applied, rejected, rest) {dsdn_EVENT_##event, condition, applied, rejected, rest},
#include "views/words/summaries.def"
#undef SUMMARY
};

struct sentence {
    union dsdn_decoded payload;
    const struct shown *e;
    const struct summary_context *context;
    struct dsdn_text *t;
    struct dsdn_text words; /* plain text that is not written yet */
};

static bool is(const char *a, const char *b)
{
    return strcmp(a, b) == 0;
}

/* ---- parts ---- */

static void open_part(struct dsdn_text *t, const void *text, size_t len)
{
    dsdn_text_open(t, '{');
    dsdn_text_key(t, "text");
    dsdn_text_bytes(t, len ? text : "", len);
}

static void flush_words(struct sentence *s)
{
    if (!s->words.len) return;
    open_part(s->t, s->words.bytes, s->words.len);
    dsdn_text_close(s->t, '}');
    dsdn_text_clear(&s->words);
}

/* An aside follows a colon, and is left out if it is empty. */
static void put_quote(struct sentence *s, bool aside, struct dsdn_view text)
{
    if (aside && !text.len) return;
    dsdn_text_format(&s->words, "%s“", aside ? ": " : "");
    flush_words(s);
    open_part(s->t, text.bytes, text.len);
    dsdn_text_member_string(s->t, "kind", "quote");
    dsdn_text_close(s->t, '}');
    dsdn_text_format(&s->words, "”");
}

static void put_reference(struct sentence *s, const char *kind, const char *id, const char *text, struct dsdn_view name)
{
    flush_words(s);
    open_part(s->t, text, strlen(text));
    dsdn_text_member_string(s->t, "kind", kind);
    dsdn_text_member_string(s->t, "id", id);
    if (name.len) {
        dsdn_text_key(s->t, "name");
        dsdn_text_bytes(s->t, name.bytes, name.len);
    }
    dsdn_text_close(s->t, '}');
}

/* ---- keys and hashes ---- */

static void put_short_id(struct sentence *s, const char *before, const uint8_t id[32])
{
    char hex[65];
    dsdn_hex_encode(id, SHORT_ID_BYTES, hex);
    dsdn_text_format(&s->words, "%s%s", before, hex);
}

static void put_keyed(struct sentence *s, const char *kind, const uint8_t key[32], struct dsdn_view name)
{
    char hex[65], address[ADDRESS_TEXT_LEN];
    dsdn_hex_encode(key, 32, hex);
    put_reference(s, kind, hex, is(kind, "account") ? address_text(key, address) : hex, name);
}

/* `role` is "node", "validator", or "party" for either.  A key that does not have the role is shown as an account. */
static void put_party(struct sentence *s, const char *role, const uint8_t key[32])
{
    const struct dsdn_state *state = s->context->state;
    uint32_t node = dsdn_node_find(state, key);
    if (!is(role, "node") && account_validator(state, key).status != VALIDATOR_NONE)
        put_keyed(s, "validator", key, dsdn_validator_name(state, key));
    else if (node != DSDN_NO_ROW)
        put_keyed(s, "node", key, (struct dsdn_view){dsdn_node_at(state, node)->label, dsdn_node_at(state, node)->label_len});
    else
        put_keyed(s, "account", key, (struct dsdn_view){0});
}

static void put_object(struct sentence *s, uint32_t row)
{
    const struct dsdn_row_object *o = dsdn_object_at(s->context->state, row);
    char key[65], id[65];
    dsdn_hex_encode(o->object, 32, key);
    dsdn_hex_encode(dsdn_zero32(o->root) ? o->object : o->root, 32, id);
    put_reference(s, "file", key, id, (struct dsdn_view){0});
}

static void put_file(struct sentence *s, const uint8_t id[32])
{
    uint32_t row = dsdn_query_object(s->context->state, s->e->seen.author, id);
    if (row == DSDN_NO_ROW)
        put_short_id(s, "", id);
    else
        put_object(s, row);
}

static void put_chunk(struct sentence *s, const uint8_t key[32])
{
    uint32_t row = dsdn_chunk_find(s->context->state, key);
    if (row == DSDN_NO_ROW) {
        put_short_id(s, "chunk ", key);
        return;
    }
    const struct dsdn_row_chunk *chunk = dsdn_chunk_at(s->context->state, row);
    dsdn_text_format(&s->words, "chunk %" PRIu32 " of file ", chunk->index);
    put_object(s, chunk->object);
}

static void put_tokens(struct sentence *s, uint64_t units)
{
    char text[AMOUNT_TEXT_LEN];
    size_t whole = strcspn(decimal_text(units, TOKEN_PLACES, 0, text), ".");
    for (size_t i = 0; i < whole; i++) dsdn_text_format(&s->words, "%s%c", i && (whole - i) % 3 == 0 ? "," : "", text[i]);
    dsdn_text_format(&s->words, "%s NUSA", text + whole);
}

static void put_reward(struct sentence *s, const uint8_t receipt[32])
{
    if (!s->context->reward) {
        put_short_id(s, "the reward of receipt ", receipt);
        return;
    }
    dsdn_text_format(&s->words, "a reward of ");
    put_tokens(s, s->context->reward);
}

/* A submission has only its author's name for the workload. */
static void put_new_workload(struct sentence *s, const uint8_t name[32])
{
    uint8_t key[32];
    dsdn_work_key(s->e->seen.author, name, key);
    if (s->e->seen.outcome == DSDN_OUTCOME_OK)
        put_keyed(s, "workload", key, (struct dsdn_view){0});
    else
        put_short_id(s, "", key);
}

static void put_id(struct sentence *s, const char *format, const uint8_t id[32])
{
    if (!*format) put_short_id(s, "", id);
    else if (is(format, "node") || is(format, "validator") || is(format, "party")) put_party(s, format, id);
    else if (is(format, "file")) put_file(s, id);
    else if (is(format, "chunk")) put_chunk(s, id);
    else if (is(format, "reward")) put_reward(s, id);
    else if (is(format, "new_workload")) put_new_workload(s, id);
    else put_keyed(s, format, id, (struct dsdn_view){0});
}

/* ---- numbers ---- */

/* Any other format is the noun that the number counts. */
static void put_number(struct sentence *s, const struct dsdn_field *f, const char *format, uint64_t number)
{
    char digits[AMOUNT_TEXT_LEN], text[AMOUNT_TEXT_LEN];
    struct dsdn_view name;
    decimal_text(number, 0, 0, digits);
    if (f->kind == DSDN_K_amt || is(format, "tokens")) put_tokens(s, number);
    else if (is(format, "bytes")) dsdn_text_format(&s->words, "%s", size_text(number, text));
    else if (is(format, "percent")) dsdn_text_format(&s->words, "%s", percent_text(number, text));
    else if (is(format, "usd")) dsdn_text_format(&s->words, "$%s", decimal_text(number, USD_PLACES, 2, text));
    else if (is(format, "proposal")) put_reference(s, format, digits, digits, (struct dsdn_view){0});
    else if (*format) dsdn_text_format(&s->words, "%s %s%s", digits, format, number == 1 ? "" : "s");
    else if (f->kind == DSDN_K_choice && dsdn_choice_name(f->doc, number, &name)) dsdn_text_put(&s->words, name.bytes, name.len);
    else dsdn_text_format(&s->words, "%s", digits);
}

/* ---- the sentence ---- */

static const struct dsdn_field *field_named(const struct sentence *s, const char *name)
{
    const struct dsdn_field *f = dsdn_event_fields(s->e->desc);
    while (f->name && !is(f->name, name)) f++;
    return f;
}

static const void *value_of(const struct sentence *s, const struct dsdn_field *f)
{
    return s->payload.bytes + f->offset;
}

static uint64_t number_of(const struct sentence *s, const struct dsdn_field *f)
{
    uint64_t number = 0;
    if (f->kind == DSDN_K_amt) return ((const struct dsdn_amount *)value_of(s, f))->units;
    return dsdn_field_number(f, &s->payload, &number) ? number : 0;
}

static void put_action(struct sentence *s)
{
    char text[ACTION_TEXT_LEN];
    struct dsdn_proposed action = {s->e->desc->type, (uint8_t)s->e->seen.version, {s->e->seen.payload, s->e->seen.len}};
    dsdn_text_format(&s->words, "%s", action_text(action, text));
}

static void put_placeholder(struct sentence *s, const char *text, size_t len)
{
    char name[PLACEHOLDER_MAX];
    (void)snprintf(name, sizeof name, "%.*s", (int)len, text);
    char *format = name + strcspn(name, ":");
    if (*format) *format++ = 0;
    const struct dsdn_field *f = field_named(s, name);
    if (is(name, "author")) put_id(s, format, s->e->seen.author);
    else if (is(name, "action")) put_action(s);
    else if (!f->name) dsdn_text_format(&s->words, "{%s}", name);
    else if (dsdn_kinds[f->kind].form == DSDN_FORM_TEXT) put_quote(s, is(format, "aside"), *(const struct dsdn_view *)value_of(s, f));
    else if (dsdn_kinds[f->kind].form == DSDN_FORM_HEX) put_id(s, format, dsdn_field_pointer(f, &s->payload));
    else put_number(s, f, format, number_of(s, f));
}

static bool applies(const struct sentence *s, const struct wording *w)
{
    if (w->event != s->e->seen.event) return false;
    if (!w->field) return true;
    const struct dsdn_field *f = field_named(s, w->field);
    if (!w->received) return number_of(s, f) == w->value;
    return s->e->seen.outcome == DSDN_OUTCOME_OK && s->context->subject && dsdn_equal32(s->context->subject, dsdn_field_pointer(f, &s->payload));
}

/* Decodes the payload.  Returns NULL if that fails, and for the events of other catalogues. */
static const struct wording *find_wording(struct sentence *s)
{
    const struct shown *e = s->e;
    if (e->catalogue->events != &dsdn_event_table) return NULL;
    if (dsdn_event_decode(e->desc, e->seen.version, e->seen.payload, e->seen.len, &s->payload, NULL)) return NULL;
    for (size_t i = 0; i < sizeof wordings / sizeof *wordings; i++)
        if (applies(s, &wordings[i])) return &wordings[i];
    return NULL;
}

static void put_wording(struct sentence *s, const struct wording *w)
{
    if (s->e->seen.outcome == DSDN_OUTCOME_OK)
        dsdn_text_format(&s->words, "%s ", w->applied);
    else
        dsdn_text_format(&s->words, "Tried to %s%s", w->rejected, *w->rejected ? " " : "");
    for (const char *at = w->rest; *at;) {
        size_t len = strcspn(at, "{}");
        if (at[len] == '}')
            put_placeholder(s, at, len);
        else
            dsdn_text_put(&s->words, at, len);
        at += len + (at[len] != 0);
    }
}

static void put_first_sentence(struct sentence *s, const char *doc)
{
    const char *end = strstr(doc, ". ");
    dsdn_text_put(&s->words, doc, end ? (size_t)(end + 1 - doc) : strlen(doc));
}

void summary_write(struct dsdn_text *t, const struct shown *e, const struct summary_context *context)
{
    struct sentence s = {.e = e, .context = context, .t = t};
    const struct wording *wording = find_wording(&s);
    dsdn_text_init(&s.words, WORDS_MAX, 0);
    dsdn_text_key(t, "summary");
    dsdn_text_open(t, '[');
    if (wording)
        put_wording(&s, wording);
    else
        put_first_sentence(&s, e->desc->doc);
    flush_words(&s);
    dsdn_text_close(t, ']');
    dsdn_text_free(&s.words);
}
