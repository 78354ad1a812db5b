/* why.c: `why`: what made a row what it is: every event, deadline and schedule after which it was another,
 * each with what proves that it is in the log. */
#include "products/audit/audit.h"
#include "products/audit/fixture/labels.h"
#include "products/audit/plan/ignored.h"
#include "products/audit/cache/answer.h"
#include "views/events.h"
#include "views/words/story.h"
#include "views/words/why_money.h"
#include "roles/dsdn.h"
#include "products/audit/questions/refusal.h"
#include "statemachine/ledger.h"
#include "statemachine/movements.h"
#include "statemachine/undo.h"

#include <errno.h>
#include <stdlib.h>
#include <sys/stat.h>
#include <unistd.h>

/* A step after which the row was another one. */
struct change {
    enum dsdn_step_kind kind;
    uint32_t number;
    uint8_t key[dsdn_sys_KEY_LEN_deadline]; /* of a deadline */
    bool present;
    uint32_t fault; /* 1 + its place in dsdn_rule_faults; 0: the rule did not fail */
    bool same;      /* the row is as before, since the rule failed */
    bool fee; /* a transaction paid one in this step */
    size_t at, len; /* the value from then on, in `values` */
    size_t words, words_len; /* what that means, in `words` */
};

struct why {
    struct question q; /* its row is as it is now */
    size_t record_at; /* where the open record starts in the text of the records */
    struct answer answer; /* the records, each followed by a zero byte */

    struct dsdn_buffer changes; /* each a struct change of the batch that is being applied */
    uint64_t sequence;          /* of that batch, when they come from the index */
    struct dsdn_buffer values;
    bool no_memory; /* a change was lost */
    bool people;    /* a story for people, in place of JSON */
    bool about_money; /* that story also explains amounts, from the rest of the state */
    struct dsdn_text before; /* the row as the story left it, as JSON; empty: none */
    struct why_money money;
    size_t moved; /* movements of the batch in earlier steps */
    struct dsdn_text words;

    uint8_t transaction[32];  /* of --event ID */
    struct event_place place; /* of --event; its `event` is UINT32_MAX while there is none */
};

/* ---- watching the row ------------------------------------------------------------------------ */

/* Returns NULL if there is no memory. */
static struct change *remember(struct why *w, const struct dsdn_step *step)
{
    const struct row *row = &w->q.row;
    struct change c = {.kind = step->kind, .number = step->number, .present = row->present, .at = w->values.len, .len = row->len, .words = w->words.len};
    if (step->key) memcpy(c.key, step->key, sizeof c.key);
    w->no_memory |= dsdn_buffer_add(&w->values, row->value, row->len, NULL) ||
                    dsdn_buffer_add(&w->changes, (const uint8_t *)&c, sizeof c, NULL);
    return w->no_memory ? NULL : (struct change *)(void *)(w->changes.bytes + w->changes.len) - 1;
}

/* A failed deadline or migration has no outcome to ask about, so it is shown with the rows that it was about. */
static bool concerns_row(const struct why *w, const struct dsdn_state *s, const struct dsdn_step *step)
{
    const struct dsdn_sys_row_deadline *due = (const void *)step->key;
    const uint32_t len = w->q.tables[w->q.row.table]->key_len;
    if (w->q.row.table < DSDN_SYSTEM_TABLES || w->q.row.table >= s->table_cnt) return false;
    if (dsdn_rule_wrote(s, w->q.row.table, w->q.row.key)) return true;
    return w->q.row.present && (!due || (len <= sizeof due->subject && memcmp(due->subject, w->q.row.key, len) == 0));
}

static const struct dsdn_rule_fault *fault_of(const struct why *w, const struct change *c)
{
    uint32_t cnt;
    return c && c->fault ? &dsdn_rule_faults(dsdn_engine_state(w->q.session.engine), &cnt)[c->fault - 1] : NULL;
}

static void stepped(void *self, const struct dsdn_state *s, const struct dsdn_step *step)
{
    struct why *w = self;
    const struct dsdn_movement *movements = NULL;
    size_t first = step->kind == DSDN_STEP_SCHEDULE ? 0 : w->moved;
    if (w->about_money && dsdn_engine_movements(w->q.session.engine, &movements, &w->moved, NULL)) w->no_memory = true;
    const bool failed = step->kind != DSDN_STEP_EVENT && dsdn_rule_failure(s, step);
    const bool same = !row_look(&w->q.row, s);
    if (same && !(failed && concerns_row(w, s, step))) return;
    struct change *c = remember(w, step);
    if (c && failed) {
        dsdn_rule_faults(s, &c->fault); /* it is the last so far */
        c->same = same;
    } else if (c && w->about_money) {
        for (size_t i = first; i < w->moved; i++) {
            c->fee |= movements[i].cause == DSDN_CAUSE_TRANSACTION;
            why_money_moved(w->q.row.table, w->q.row.key, &movements[i], &w->words);
        }
        why_money_step(&w->money, s, w->q.row.table, w->q.row.key, step, &w->words);
        c->words_len = w->words.len - c->words;
    }
}

/* ---- showing a change ------------------------------------------------------------------------ */

static struct dsdn_text *begin_record(struct why *w)
{
    struct dsdn_text *t = records_begin(&w->q.records);
    w->record_at = t->len;
    return t;
}

/* Returns rc, or what fails here. */
static int end_record(struct why *w, int rc, struct dsdn_error *error)
{
    struct dsdn_text *t = &w->q.records.text;
    if (w->people) labels_insert(&w->q.input, t, w->record_at);
    if (!t->failed) answer_add(&w->answer, t->bytes + w->record_at, t->len - w->record_at);
    answer_add(&w->answer, "", 1);
    const int ended = records_end(&w->q.records, rc ? NULL : error);
    return rc ? rc : ended;
}

static const char *const kind_names[] = {[DSDN_STEP_SCHEDULE] = "schedule", [DSDN_STEP_NONCE] = "nonce",
                                         [DSDN_STEP_EVENT] = "event",       [DSDN_STEP_DEADLINE] = "deadline",
                                         [DSDN_STEP_HEAD] = "head"};

static const char *deadline_name(const struct why *w, uint32_t kind)
{
    const struct dsdn_deadline_kind *k = w->q.input.catalogue->deadlines;
    while (k && k->name && k->kind != kind) k++;
    return k && k->name ? k->name : "?";
}

/* What happened, as members of an open object. */
static int what_json(const struct why *w, struct dsdn_text *t, const struct dsdn_prepared *p,
                     const struct change *c, uint64_t first, struct dsdn_error *error)
{
    struct shown e;
    if (c->kind == DSDN_STEP_EVENT) {
        event_show(&e, w->q.input.catalogue, p, c->number, first);
        event_transaction_json(t, &e);
        return event_json(t, &e, error);
    }
    dsdn_text_member_decimal(t, "seq", p->batch.header.sequence);
    dsdn_text_member_decimal(t, "time_ms", p->batch.header.time_ms);
    if (c->kind == DSDN_STEP_NONCE) {
        dsdn_text_member_u64(t, "bundle", c->number);
        dsdn_text_member_hex(t, "author", p->bundles[c->number].bundle.author, 32);
        dsdn_text_member_decimal(t, "nonce", p->bundles[c->number].bundle.nonce);
    }
    if (c->kind == DSDN_STEP_DEADLINE) {
        dsdn_text_member_string(t, "kind", deadline_name(w, c->number));
        dsdn_text_member_hex(t, "deadline", c->key, sizeof c->key);
    }
    if (c->fault) {
        char text[DSDN_RULE_FAULT_TEXT];
        dsdn_text_member_string(t, "function", fault_of(w, c)->function);
        dsdn_text_member_string(t, "failure", dsdn_rule_fault_text(fault_of(w, c), text));
    }
    return DSDN_OK;
}

/* What shows that it is in the log: H(header) is the batch's hash, which the next header repeats as its prev;
 * the header has H(body); and the event is these bytes of the body (docs/formats/wire.md). */
static void proof_json(struct dsdn_text *t, const struct dsdn_prepared *p, const struct change *c)
{
    uint32_t bundle, index;
    uint8_t id[32];
    dsdn_text_member_hex(t, "batch_hash", p->batch.hash, 32);
    dsdn_text_member_hex(t, "header", p->batch.bytes, DSDN_HEADER_LEN);
    dsdn_text_member_hex(t, "signature", p->batch.signature, 64);
    if (c->kind == DSDN_STEP_EVENT) {
        const struct dsdn_op *op = &p->ops[c->number];
        uint32_t before = 3 + dsdn_varint_len(op->len); /* type, version and length of the frame */
        dsdn_prepared_position(p, c->number, &bundle, &index);
        dsdn_prepared_event_id(p, c->number, id);
        dsdn_text_member_hex(t, "event_id", id, 32);
        dsdn_text_member_u64(t, "bundle_offset",
                             (uint64_t)(p->bundles[bundle].bundle.events - p->batch.body) - DSDN_BUNDLE_LEN);
        dsdn_text_member_u64(t, "event_offset", (uint64_t)(op->payload - p->batch.body) - before);
        dsdn_text_member_u64(t, "event_len", before + op->len);
    }
}

/* After the change, or without one as it is now. */
static struct dsdn_view value_of(const struct why *w, const struct change *c)
{
    if (!c) return row_value(&w->q.row);
    return (struct dsdn_view){!c->present ? NULL : c->len ? w->values.bytes + c->at : w->q.row.value, c->len};
}

/* ---- the story ------------------------------------------------------------------------------- */

/* Before its first event, a batch of a ledger changes the rules' own tables in no other way. */
static bool only_migrations_write(const struct why *w)
{
    return dsdn_is_ledger(w->q.input.catalogue) && w->q.row.table >= DSDN_SYSTEM_TABLES;
}

static void tell_what(const struct why *w, struct dsdn_text *t, const struct dsdn_prepared *p,
                      const struct change *c, uint64_t first)
{
    struct shown e;
    if (c->kind == DSDN_STEP_EVENT) {
        event_show(&e, w->q.input.catalogue, p, c->number, first);
        story_event(t, &e);
        return;
    }
    story_time(t, w->q.input.catalogue, p->batch.header.time_ms);
    dsdn_text_format(t, "  %llu", (unsigned long long)p->batch.header.sequence);
    char rule[DSDN_RULE_NAME_TEXT], failure[DSDN_RULE_FAULT_TEXT];
    if (c->fault)
        dsdn_text_format(t, "  %s failed, and was undone: %s", dsdn_rule_name(p, c->kind, c->number, rule),
                         dsdn_rule_fault_text(fault_of(w, c), failure));
    else if (c->kind == DSDN_STEP_SCHEDULE && c->fee && (w->q.row.table == dsdn_TABLE_account || w->q.row.table == dsdn_TABLE_supply))
        dsdn_text_format(t, "  forced-inclusion fees were charged");
    else if (c->kind == DSDN_STEP_NONCE && w->q.row.table == dsdn_sys_TABLE_dsdn_reference)
        dsdn_text_format(t, ".%u  the transaction used up its reference", c->number);
    else if (c->kind == DSDN_STEP_NONCE && w->q.row.table != dsdn_sys_TABLE_nonce)
        dsdn_text_format(t, ".%u  %s", c->number, c->fee ? "the transaction's gas fee was charged" : "gas was accounted for");
    else if (c->kind == DSDN_STEP_NONCE)
        dsdn_text_format(t, ".%u  the transaction's nonce %llu was recorded", c->number,
                         (unsigned long long)p->bundles[c->number].bundle.nonce);
    else if (c->kind == DSDN_STEP_DEADLINE)
        dsdn_text_format(t, "  a deadline passed: %s", deadline_name(w, c->number));
    else if (c->kind == DSDN_STEP_SCHEDULE && only_migrations_write(w))
        dsdn_text_format(t, "  a migration ran");
    else
        dsdn_text_format(t, c->kind == DSDN_STEP_SCHEDULE ? "  a scheduled change took effect"
                                                          : "  the batch ended");
}

/* What became of the row, behind the line that says by what. */
static int tell_row(struct why *w, struct dsdn_text *t, struct dsdn_view value, struct dsdn_error *error)
{
    struct dsdn_text now;
    dsdn_text_init(&now, (size_t)8 << 20, 0);
    int rc = value.bytes ? dsdn_value_json(&now, w->q.tables, w->q.row.table, w->q.row.key, value.bytes, value.len, error) : DSDN_OK;
    if (!rc) rc = dsdn_text_status(&now, error);
    dsdn_text_put(t, "\n", 1);
    if (!rc && value.bytes)
        story_row(t, w->before.len ? w->before.bytes : NULL, w->before.len, now.bytes, now.len,
                  dsdn_table_columns(w->q.tables[w->q.row.table]));
    else if (!rc)
        dsdn_text_format(t, "    the row was deleted\n");
    dsdn_text_free(&w->before);
    w->before = now;
    return rc;
}

/* Money comes from somewhere: a payment from a receipt, a receipt from what a node keeps. */
static void tell_source(const struct why *w, struct dsdn_text *t, const struct dsdn_prepared *p, const struct change *c)
{
    enum { SUBJECT_AT = 11 }; /* in the key of a deadline */
    const struct audit_options *o = w->q.options;
    char hex[65];
    uint32_t bundle = 0, index;
    bool event = c && c->kind == DSDN_STEP_EVENT, deadline = c && c->kind == DSDN_STEP_DEADLINE;
    if (!p || !w->about_money || (!event && !deadline && w->q.row.table != dsdn_TABLE_account)) return;
    if (c->words_len) dsdn_text_put(t, w->words.bytes + c->words, c->words_len);
    if (event) dsdn_prepared_position(p, c->number, &bundle, &index);
    if (w->q.row.table == dsdn_TABLE_account && event && bundle_id(p, bundle)) {
        dsdn_hex_encode(bundle_id(p, bundle), 32, hex);
        dsdn_text_format(t, "    transaction %s\n", hex);
    }
    const struct dsdn_op *op = event ? &p->ops[c->number] : NULL;
    if (!event && !deadline) return;
    const char *option = o->require ? " --require " : "", *level = o->require ? o->require : "";
    if ((deadline || op->event == dsdn_EVENT_claim_submitted) && w->q.row.table == dsdn_TABLE_earning) {
        const uint8_t *receipt = event ? op->payload : c->key + SUBJECT_AT;
        why_money_receipt(dsdn_engine_state(w->q.session.engine), receipt, t);
        dsdn_hex_encode(receipt, 32, hex);
        dsdn_text_format(t, "    for this receipt:  dsdn-replay why '%s' --table receipt --key %s%s%s\n", input_shown(&w->q.input), hex, option, level);
    } else if (event && (op->event == dsdn_EVENT_rent_collected || op->event == dsdn_EVENT_reward_collected) &&
               w->q.row.table == dsdn_TABLE_receipt) {
        dsdn_hex_encode(p->bundles[bundle].bundle.author, 32, hex);
        dsdn_text_format(t, "    earned by these:   dsdn-replay inspect '%s' --where 'type == ReplicaAdded && author == %s'%s%s\n",
                         input_shown(&w->q.input), hex, option, level);
    }
}

static int tell(struct why *w, const struct dsdn_prepared *p, const struct change *c, uint64_t first,
                struct dsdn_error *error)
{
    struct dsdn_text *t = begin_record(w);
    if (p)
        tell_what(w, t, p, c, first);
    else if (w->q.first)
        dsdn_text_format(t, "The log starts at batch %llu, and the row already existed:", (unsigned long long)w->q.first);
    else
        dsdn_text_format(t, "The genesis created the row:");
    if (p && c->same) {
        dsdn_text_format(t, "\n    nothing changed\n");
        return end_record(w, DSDN_OK, error);
    }
    int rc = tell_row(w, t, value_of(w, c), error);
    if (!rc) tell_source(w, t, p, c);
    return end_record(w, rc, error);
}

/* ---- JSON ------------------------------------------------------------------------------------ */

/* Without a batch and a change, it shows the row as it is where the log starts. */
static int show(struct why *w, const struct dsdn_prepared *p, const struct change *c, uint64_t first,
                struct dsdn_error *error)
{
    if (w->people) return tell(w, p, c, first, error);
    struct dsdn_text *t = begin_record(w);
    dsdn_text_open(t, '{');
    dsdn_text_member_string(t, "change", p ? kind_names[c->kind] : "genesis");
    int rc = p ? what_json(w, t, p, c, first, error) : DSDN_OK;
    dsdn_text_key(t, "row");
    if (!rc) rc = row_json(t, w->q.tables, w->q.row.table, w->q.row.key, value_of(w, c), error);
    dsdn_text_key(t, "proof");
    dsdn_text_open(t, '{');
    if (p) proof_json(t, p, c);
    if (!p) dsdn_text_member_hex(t, "genesis", w->q.input.genesis.hash, 32);
    if (!p && w->q.first) dsdn_text_member_decimal(t, "first_seq", w->q.first);
    dsdn_text_close(t, '}');
    dsdn_text_close(t, '}');
    return end_record(w, rc, error);
}

/* The batch, byte for byte, as a file of --batches. */
static int keep_batch(const struct why *w, const struct dsdn_prepared *p, struct dsdn_error *error)
{
    char path[OUTPUT_PATH_MAX];
    struct output out;
    const char *dir = w->q.options->batches;
    int len = snprintf(path, sizeof path, "%s/%llu.batch", dir, (unsigned long long)p->batch.header.sequence);
    if ((size_t)len >= sizeof path) return dsdn_fail(error, DSDN_E_USAGE, "the --batches path is too long");
    if (mkdir(dir, 0777) != 0 && errno != EEXIST) {
        int rc = dsdn_fail_errno(error, errno, "cannot create the directory");
        return dsdn_error_at(error, dir, DSDN_NO_OFFSET), rc;
    }
    int rc = output_open(&out, w->q.options->out, path, w->q.options->force, error);
    return rc ? rc : output_close(&out, output_write(&out, p->batch.bytes, p->batch.len, error), error);
}

/* Refused events about money, and what to do. */
static int tell_refused(struct why *w, const struct dsdn_prepared *p, uint64_t first, struct dsdn_error *error)
{
    int rc = DSDN_OK;
    for (uint32_t op = 0; !rc && w->about_money && op < p->op_cnt; op++) {
        struct shown e;
        dsdn_text_clear(&w->words);
        if (!p->outcomes[op] || !why_money_refused(w->q.row.table, w->q.row.key, p, op, &w->words)) continue;
        struct dsdn_text *t = begin_record(w);
        event_show(&e, w->q.input.catalogue, p, op, first);
        story_event(t, &e);
        dsdn_text_put(t, "\n", 1);
        dsdn_text_put(t, w->words.bytes, w->words.len);
        rc = end_record(w, DSDN_OK, error);
    }
    return rc;
}

/* How it stands now, and what comes next. */
static int tell_now(struct why *w, struct dsdn_error *error)
{
    if (w->about_money) why_money_now(dsdn_engine_state(w->q.session.engine), w->q.row.table, w->q.row.key, &w->words);
    if (!w->words.len) return DSDN_OK;
    dsdn_text_format(begin_record(w), "Now:\n%.*s", (int)w->words.len, w->words.bytes);
    return end_record(w, DSDN_OK, error);
}

static int show_batch(void *self, const struct dsdn_prepared *p, uint64_t first, struct dsdn_error *error)
{
    struct why *w = self;
    const struct change *changes = (const void *)w->changes.bytes;
    int rc = w->no_memory ? dsdn_fail(error, DSDN_E_NO_MEMORY, "out of memory for the changes of one batch") : 0;
    for (size_t i = 0; !rc && i < w->changes.len / sizeof *changes; i++) rc = show(w, p, &changes[i], first, error);
    if (!rc && w->changes.len && w->q.options->batches) rc = keep_batch(w, p, error);
    if (!rc) rc = tell_refused(w, p, first, error);
    w->changes.len = w->values.len = 0;
    dsdn_text_clear(&w->words);
    return rc;
}

/* ---- from a replay --------------------------------------------------------------------------- */

static int show_replayed(struct why *w, struct dsdn_error *error)
{
    int rc = question_begin(&w->q, error);
    if (rc) return rc;
    const struct dsdn_state *s = dsdn_engine_state(w->q.session.engine);
    if (w->about_money) {
        dsdn_engine_record_movements(w->q.session.engine);
        /* A trimmed log can start with the row, and the first change is told relative to that. */
        why_money_step(&w->money, s, w->q.row.table, w->q.row.key, &(struct dsdn_step){.kind = DSDN_STEP_HEAD}, &w->words);
        dsdn_text_clear(&w->words);
    }
    dsdn_engine_observe(w->q.session.engine, stepped, w);
    if (row_look(&w->q.row, s)) rc = show(w, NULL, NULL, 0, error);
    if (!rc) rc = question_replay(&w->q, show_batch, error);
    w->answer.wanted &= w->q.next + w->q.has_successor == w->answer.label.end; /* a log directory may have grown meanwhile */
    return rc || !w->q.records.cnt ? rc : tell_now(w, error);
}

/* ---- from the cache -------------------------------------------------------------------------- */

static int show_collected(struct why *w, struct dsdn_error *error)
{
    const struct dsdn_prepared *p;
    uint64_t first;
    if (!w->changes.len && !w->no_memory) return DSDN_OK;
    int rc = cache_batch(w->q.cache, w->sequence, &p, &first, error);
    return rc ? rc : show_batch(w, p, first, error);
}

static int collect(void *self, const struct row_version *version, struct dsdn_error *error)
{
    struct why *w = self;
    if (!row_take(&w->q.row, version->value)) return DSDN_OK;
    if (version->initial) return show(w, NULL, NULL, 0, error);
    int rc = version->sequence == w->sequence ? DSDN_OK : show_collected(w, error);
    w->sequence = version->sequence;
    (void)remember(w, &version->step);
    return rc;
}

static int stop_at_first(void *self, const struct row_version *version, struct dsdn_error *error)
{
    (void)self, (void)version, (void)error;
    return DSDN_E_EXISTS;
}

/* The index has neither the rest of the state, nor how a ledger's rule has failed. */
static bool open_index(struct why *w)
{
    struct question *q = &w->q;
    if (w->about_money) return false;
    if (q->input.catalogue->rules && (!question_index(q, (struct cache_need){.table = dsdn_sys_TABLE_deadline, .key = FAULT_KEY}) ||
                                      cache_history(q->cache, stop_at_first, NULL, NULL)))
        return false;
    return question_index(q, (struct cache_need){.table = w->q.row.table, .key = w->q.row.key, .batches = true});
}

static int show_saved(struct why *w, struct dsdn_error *error)
{
    const struct dsdn_buffer *text = &w->answer.text;
    int rc = DSDN_OK;
    for (size_t at = 0, len; !rc && at < text->len; at += len + 1) {
        len = strnlen((const char *)text->bytes + at, text->len - at);
        dsdn_text_put(records_begin(&w->q.records), text->bytes + at, len);
        rc = records_end(&w->q.records, error);
    }
    return rc;
}

/* ---- the command ----------------------------------------------------------------------------- */

int why_format(const struct audit_options *o, enum format *format, bool *people, struct dsdn_error *error)
{
    bool file = !output_is_standard(o->output);
    *people = o->format ? strcmp(o->format, "story") == 0 || strcmp(o->format, "table") == 0
                        : !file && isatty(fileno(o->out));
    *format = FORMAT_NDJSON;
    if (*people || !o->format) return output_taken(o->output, o->force, error);
    int rc = records_format(o->format, o->output, o->force, format, error);
    if (!rc && *format != FORMAT_JSON && *format != FORMAT_NDJSON)
        rc = dsdn_fail(error, DSDN_E_USAGE, "why supports the formats story, ndjson and json");
    return rc;
}

static int show_history(struct why *w, struct dsdn_error *error)
{
    char since[64];
    w->about_money = w->people && catalogue_has(w->q.input.catalogue, CATALOGUE_MONEY) && why_money_covers(w->q.row.table);
    int rc = open_index(w) ? cache_history(w->q.cache, collect, w, error) : show_replayed(w, error);
    if (!rc) rc = show_collected(w, error);
    if (rc || w->q.records.cnt) return rc;
    (void)snprintf(since, sizeof since, " since batch %llu, where the log starts", (unsigned long long)w->q.first);
    return question_no_row(&w->q, w->q.first ? "has had no row" : "never had a row", w->q.first ? since : "", error);
}

/* A transaction can be posted several times.  The copy that counts is the one that was applied, or else the first.  Of its
 * events, the one to explain is the first that was rejected, or else the last. */
static int find_transaction(void *self, const struct dsdn_prepared *p, uint64_t first, struct dsdn_error *error)
{
    struct why *w = self;
    (void)first, (void)error;
    for (uint32_t i = 0; i < p->bundle_cnt; i++) {
        const uint32_t cnt = p->bundles[i].op_cnt;
        if (!cnt || !bundle_id(p, i) || !dsdn_equal32(bundle_id(p, i), w->transaction)) continue;
        const uint32_t rejected = dsdn_first_rejected(p->outcomes + p->bundles[i].first_op, cnt);
        if (w->place.event == UINT32_MAX || p->outcomes[p->bundles[i].first_op] == DSDN_OUTCOME_OK)
            w->place = (struct event_place){p->batch.header.sequence, i, rejected < cnt ? rejected : cnt - 1};
    }
    return DSDN_OK;
}

static int show_event(struct why *w, struct dsdn_error *error)
{
    const bool is_id = w->place.event == UINT32_MAX;
    if (is_id && w->q.input.kind == INPUT_STREAM) return dsdn_fail(error, DSDN_E_USAGE, WHY_NEEDS_FILE);
    int rc = is_id ? question_batches(&w->q, find_transaction, error) : DSDN_OK;
    if (!rc && w->place.event == UINT32_MAX) return dsdn_fail(error, DSDN_E_NOT_FOUND, "the log has no transaction %s", w->q.options->event);
    if (!rc) rc = why_refused(&w->q, w->place, w->people, begin_record(w), error);
    return rc ? rc : end_record(w, DSDN_OK, error);
}

static int read_event(struct why *w, const struct audit_options *o, struct dsdn_error *error)
{
    w->place.event = UINT32_MAX;
    if (o->table || o->key) return dsdn_fail(error, DSDN_E_USAGE, "why takes either --table and --key, or --event");
    if (strlen(o->event) == 64 && dsdn_hex_decode(o->event, 32, w->transaction)) return DSDN_OK;
    const int rc = event_place_read("event", o->event, &w->place, error);
    if (rc || w->place.event != UINT32_MAX) return rc;
    return dsdn_fail(error, DSDN_E_USAGE, "--event requires a transaction's ID, or the position of one event: BATCH.BUNDLE.EVENT");
}

static int explain(struct why *w, const struct audit_options *o, struct dsdn_error *error)
{
    enum format format;
    int rc = why_format(o, &format, &w->people, error);
    if (!rc && o->event) rc = read_event(w, o, error);
    if (!rc) rc = question_open(&w->q, o, o->arguments.items[0], PLACE_CHECKPOINT, error);
    if (!rc) rc = records_open(&w->q.records, o->out, o->output, o->force, o->event ? FORMAT_NDJSON : format, NULL, NULL, 0, error);
    if (rc) return rc;
    const uint64_t end = o->event && w->place.event != UINT32_MAX ? w->place.sequence + 1 : w->q.end + w->q.has_successor;
    /* The command line covers every option.  A caller of the library may have none. */
    const char *const parts[] = {o->command_line, o->arguments.items[0], o->table, o->key, o->event, o->at, w->people ? "story" : "json"};
    const bool is_saved = !o->batches && answer_find(&w->answer, &w->q.input, end, "answer", parts, sizeof parts / sizeof *parts);
    rc = (is_saved ? show_saved : o->event ? show_event : show_history)(w, error);
    if (!rc) answer_save(&w->answer);
    return records_close(&w->q.records, rc, error);
}

int audit_why(const struct audit_options *options, struct dsdn_error *error)
{
    struct audit_options o = *options;
    if (o.event && o.at) return refuse_ignored("--at", "--event", error);
    if (!o.event && (!o.table || !o.key)) return dsdn_fail(error, DSDN_E_USAGE, "why requires --table and --key, or --event");
    struct why *w = calloc(1, sizeof *w);
    if (!w) return dsdn_fail(error, DSDN_E_NO_MEMORY, "out of memory");
    dsdn_text_init(&w->words, (size_t)8 << 20, 0);
    int rc = explain(w, &o, error);
    question_close(&w->q);
    dsdn_buffer_free(&w->answer.text);
    dsdn_buffer_free(&w->changes);
    dsdn_buffer_free(&w->values);
    dsdn_text_free(&w->before);
    dsdn_text_free(&w->words);
    free(w);
    return rc;
}
