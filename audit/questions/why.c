/* why.c: `why`: what made a row what it is: every event, deadline and schedule after which it was another,
 * each with what proves that it is in the log. */
#include "audit/audit.h"
#include "audit/fixture/labels.h"
#include "audit/plan/ignored.h"
#include "audit/cache/answer.h"
#include "audit/cache/cache.h"
#include "views/events.h"
#include "views/names.h"
#include "audit/check/session.h"
#include "views/story.h"
#include "views/why_money.h"
#include "roles/dsdn.h"
#include "audit/questions/refusal.h"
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
    const struct audit_options *options;
    struct input input;
    struct session session;
    struct progress progress;
    struct records records;
    size_t record_at; /* where the open record starts in their text */
    struct answer answer; /* the records, each followed by a zero byte */
    struct cache *cache;
    uint64_t begin, end; /* the batches in question; `end` may be UINT64_MAX */
    const struct dsdn_table_desc *tables[DSDN_STATE_TABLES_MAX];
    uint32_t table;
    uint8_t key[DSDN_KEY_MAX];
    uint64_t hash; /* of the key */

    uint8_t value[DSDN_VALUE_MAX]; /* of the row as it is now */
    uint32_t value_len;
    bool present;

    struct change *changes; /* of the batch that is being applied */
    uint64_t sequence;      /* of that batch, when they come from the index */
    size_t change_cnt, change_cap;
    struct dsdn_buffer values;
    bool no_memory; /* a change was lost */
    bool people;    /* a story for people, in place of JSON */
    bool about_money; /* that story also explains amounts, from the rest of the state */
    struct dsdn_text before; /* the row as the story left it, as JSON; empty: none */
    struct why_money money;
    size_t moved; /* movements of the batch in earlier steps */
    struct dsdn_text words;
    uint64_t seen;  /* events */
};

/* ---- watching the row ------------------------------------------------------------------------ */

static void look(struct why *w, const struct dsdn_state *s, uint8_t *value, uint32_t *len, bool *present)
{
    const struct dsdn_table *t = &s->tables[w->table];
    uint32_t row = dsdn_table_find(t, w->key, t->desc->key_len, t->desc->row_size, w->hash);
    *present = row != DSDN_NO_ROW;
    *len = *present ? dsdn_row_encode(t->desc, s, dsdn_row_at(t, row, t->desc->row_size), value, NULL) : 0;
}

static bool remember(struct why *w, const struct dsdn_step *step)
{
    if (w->change_cnt == w->change_cap) {
        size_t cap = w->change_cap ? 2 * w->change_cap : 16;
        struct change *grown = realloc(w->changes, cap * sizeof *grown);
        if (!grown) return false;
        w->changes = grown;
        w->change_cap = cap;
    }
    if (w->values.len + w->value_len > w->values.cap &&
        dsdn_buffer_reserve(&w->values, 2 * (w->values.len + w->value_len), NULL))
        return false;
    struct change *c = &w->changes[w->change_cnt++];
    *c = (struct change){
        .kind = step->kind, .number = step->number, .present = w->present, .at = w->values.len, .len = w->value_len, .words = w->words.len};
    if (step->key) memcpy(c->key, step->key, sizeof c->key);
    if (w->value_len) memcpy(w->values.bytes + w->values.len, w->value, w->value_len);
    w->values.len += w->value_len;
    return true;
}

/* Returns whether the row differs from what it was. */
static bool take_value(struct why *w, bool present, const uint8_t *value, uint32_t len)
{
    if (present == w->present && len == w->value_len && (!present || memcmp(value, w->value, len) == 0)) return false;
    if (present) memcpy(w->value, value, len);
    w->value_len = len;
    w->present = present;
    return true;
}

/* A failed deadline or migration has no outcome to ask about, so it is shown with the rows that it was about. */
static bool concerns_row(const struct why *w, const struct dsdn_state *s, const struct dsdn_step *step)
{
    const struct dsdn_sys_row_deadline *due = (const void *)step->key;
    const uint32_t len = w->tables[w->table]->key_len;
    if (w->table < DSDN_SYSTEM_TABLES || w->table >= s->table_cnt) return false;
    if (dsdn_rule_wrote(s, w->table, w->key)) return true;
    return w->present && (!due || (len <= sizeof due->subject && memcmp(due->subject, w->key, len) == 0));
}

static const struct dsdn_rule_fault *fault_of(const struct why *w, const struct change *c)
{
    uint32_t cnt;
    return c && c->fault ? &dsdn_rule_faults(dsdn_engine_state(w->session.engine), &cnt)[c->fault - 1] : NULL;
}

static void stepped(void *self, const struct dsdn_state *s, const struct dsdn_step *step)
{
    struct why *w = self;
    uint8_t value[DSDN_VALUE_MAX];
    uint32_t len;
    bool present;
    const struct dsdn_movement *movements = NULL;
    size_t first = step->kind == DSDN_STEP_SCHEDULE ? 0 : w->moved;
    if (w->about_money && dsdn_engine_movements(w->session.engine, &movements, &w->moved, NULL)) w->no_memory = true;
    look(w, s, value, &len, &present);
    const bool failed = step->kind != DSDN_STEP_EVENT && dsdn_rule_failure(s, step);
    const bool same = !take_value(w, present, value, len);
    if (same && !(failed && concerns_row(w, s, step))) return;
    if (!remember(w, step)) {
        w->no_memory = true;
    } else if (failed) {
        dsdn_rule_faults(s, &w->changes[w->change_cnt - 1].fault); /* it is the last so far */
        w->changes[w->change_cnt - 1].same = same;
    } else if (w->about_money) {
        for (size_t i = first; i < w->moved; i++) {
            w->changes[w->change_cnt - 1].fee |= movements[i].cause == DSDN_CAUSE_TRANSACTION;
            why_money_moved(w->table, w->key, &movements[i], &w->words);
        }
        why_money_step(&w->money, s, w->table, w->key, step, &w->words);
        w->changes[w->change_cnt - 1].words_len = w->words.len - w->changes[w->change_cnt - 1].words;
    }
}

/* ---- showing a change ------------------------------------------------------------------------ */

static struct dsdn_text *begin_record(struct why *w)
{
    struct dsdn_text *t = records_begin(&w->records);
    w->record_at = t->len;
    return t;
}

static int end_record(struct why *w, struct dsdn_error *error)
{
    struct dsdn_text *t = &w->records.text;
    if (w->people) labels_insert(&w->input, t, w->record_at);
    if (!t->failed) answer_add(&w->answer, t->bytes + w->record_at, t->len - w->record_at);
    answer_add(&w->answer, "", 1);
    return records_end(&w->records, error);
}

static const char *const kind_names[] = {[DSDN_STEP_SCHEDULE] = "schedule", [DSDN_STEP_NONCE] = "nonce",
                                         [DSDN_STEP_EVENT] = "event",       [DSDN_STEP_DEADLINE] = "deadline",
                                         [DSDN_STEP_HEAD] = "head"};

static const char *deadline_name(const struct why *w, uint32_t kind)
{
    const struct dsdn_deadline_kind *k = w->input.catalogue->deadlines;
    while (k && k->name && k->kind != kind) k++;
    return k && k->name ? k->name : "?";
}

/* What happened, as members of an open object. */
static int what_json(const struct why *w, struct dsdn_text *t, const struct dsdn_prepared *p,
                     const struct change *c, uint64_t first, struct dsdn_error *error)
{
    struct shown e;
    dsdn_text_member_string(t, "change", kind_names[c->kind]);
    if (c->kind == DSDN_STEP_EVENT) {
        event_show(&e, w->input.catalogue, p, c->number, first);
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
    dsdn_text_key(t, "proof");
    dsdn_text_open(t, '{');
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
    dsdn_text_close(t, '}');
}

static int row_json(const struct why *w, struct dsdn_text *t, bool present, const uint8_t *value, size_t len,
                    struct dsdn_error *error)
{
    dsdn_text_key(t, "row");
    size_t begin = t->len;
    if (present) {
        int rc = dsdn_value_json(t, w->tables, w->table, w->key, value, len, error);
        if (!rc) names_row(t, begin, dsdn_table_columns(w->tables[w->table]));
        return rc;
    }
    dsdn_text_null(t);
    return DSDN_OK;
}

/* ---- the story ------------------------------------------------------------------------------- */

static void tell_what(const struct why *w, struct dsdn_text *t, const struct dsdn_prepared *p,
                      const struct change *c, uint64_t first)
{
    struct shown e;
    if (c->kind == DSDN_STEP_EVENT) {
        event_show(&e, w->input.catalogue, p, c->number, first);
        story_event(t, &e);
        return;
    }
    story_time(t, w->input.catalogue, p->batch.header.time_ms);
    dsdn_text_format(t, "  %llu", (unsigned long long)p->batch.header.sequence);
    char rule[DSDN_RULE_NAME_TEXT], failure[DSDN_RULE_FAULT_TEXT];
    if (c->fault)
        dsdn_text_format(t, "  %s failed, and was undone: %s", dsdn_rule_name(p, c->kind, c->number, rule),
                         dsdn_rule_fault_text(fault_of(w, c), failure));
    else if (c->kind == DSDN_STEP_SCHEDULE && c->fee && (w->table == dsdn_TABLE_account || w->table == dsdn_TABLE_supply))
        dsdn_text_format(t, "  forced-inclusion fees were charged");
    else if (c->kind == DSDN_STEP_NONCE && w->table != dsdn_sys_TABLE_nonce)
        dsdn_text_format(t, ".%u  %s", c->number, c->fee ? "the transaction's gas fee was charged" : "gas was accounted for");
    else if (c->kind == DSDN_STEP_NONCE)
        dsdn_text_format(t, ".%u  the transaction's nonce %llu was recorded", c->number,
                         (unsigned long long)p->bundles[c->number].bundle.nonce);
    else if (c->kind == DSDN_STEP_DEADLINE)
        dsdn_text_format(t, "  a deadline passed: %s", deadline_name(w, c->number));
    else
        dsdn_text_format(t, c->kind == DSDN_STEP_SCHEDULE ? "  a scheduled change took effect"
                                                          : "  the batch ended");
}

/* What became of the row, behind the line that says by what. */
static int tell_row(struct why *w, struct dsdn_text *t, bool present, const uint8_t *value, size_t len,
                    struct dsdn_error *error)
{
    struct dsdn_text now;
    dsdn_text_init(&now, (size_t)8 << 20, 0);
    int rc = present ? dsdn_value_json(&now, w->tables, w->table, w->key, value, len, error) : DSDN_OK;
    if (!rc) rc = dsdn_text_status(&now, error);
    dsdn_text_put(t, "\n", 1);
    if (!rc && present)
        story_row(t, w->before.len ? w->before.bytes : NULL, w->before.len, now.bytes, now.len,
                  dsdn_table_columns(w->tables[w->table]));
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
    const struct audit_options *o = w->options;
    char hex[65];
    uint32_t bundle, index;
    bool event = c && c->kind == DSDN_STEP_EVENT, deadline = c && c->kind == DSDN_STEP_DEADLINE;
    if (!p || !w->about_money || (!event && !deadline && w->table != dsdn_TABLE_account)) return;
    if (c->words_len) dsdn_text_put(t, w->words.bytes + c->words, c->words_len);
    if (w->table == dsdn_TABLE_account) return;
    const struct dsdn_op *op = event ? &p->ops[c->number] : NULL;
    if ((deadline || op->event == dsdn_EVENT_claim_submitted) && w->table == dsdn_TABLE_earning) {
        const uint8_t *receipt = event ? op->payload : c->key + SUBJECT_AT;
        why_money_receipt(dsdn_engine_state(w->session.engine), receipt, t);
        dsdn_hex_encode(receipt, 32, hex);
        dsdn_text_format(t, "    for this receipt:  dsdn-replay why '%s' --table receipt --key %s\n", o->arguments.items[0], hex);
    } else if (event && (op->event == dsdn_EVENT_rent_collected || op->event == dsdn_EVENT_reward_collected) &&
               w->table == dsdn_TABLE_receipt) {
        dsdn_prepared_position(p, c->number, &bundle, &index);
        dsdn_hex_encode(p->bundles[bundle].bundle.author, 32, hex);
        dsdn_text_format(t, "    earned by these:   dsdn-replay inspect '%s' --where 'type == ReplicaAdded && author == %s'\n",
                         o->arguments.items[0], hex);
    }
}

static int tell(struct why *w, const struct dsdn_prepared *p, const struct change *c, uint64_t first,
                struct dsdn_error *error)
{
    struct dsdn_text *t = begin_record(w);
    if (p)
        tell_what(w, t, p, c, first);
    else if (w->begin)
        dsdn_text_format(t, "The log starts at batch %llu, and the row already existed:", (unsigned long long)w->begin);
    else
        dsdn_text_format(t, "The genesis created the row:");
    if (p && c->same) {
        dsdn_text_format(t, "\n    nothing changed\n");
        return end_record(w, error);
    }
    int rc = tell_row(w, t, p ? c->present : true, p ? w->values.bytes + c->at : w->value,
                      p ? c->len : w->value_len, error);
    if (!rc) tell_source(w, t, p, c);
    int ended = end_record(w, rc ? NULL : error);
    return rc ? rc : ended;
}

/* ---- JSON ------------------------------------------------------------------------------------ */

static int show(struct why *w, const struct dsdn_prepared *p, const struct change *c, uint64_t first,
                struct dsdn_error *error)
{
    if (w->people) return tell(w, p, c, first, error);
    struct dsdn_text *t = begin_record(w);
    dsdn_text_open(t, '{');
    int rc = what_json(w, t, p, c, first, error);
    if (!rc) rc = row_json(w, t, c->present, w->values.bytes + c->at, c->len, error);
    if (!rc) proof_json(t, p, c);
    dsdn_text_close(t, '}');
    int ended = end_record(w, rc ? NULL : error);
    return rc ? rc : ended;
}

/* The row as it is where the log starts. */
static int show_genesis(struct why *w, struct dsdn_error *error)
{
    if (w->people) return tell(w, NULL, NULL, 0, error);
    struct dsdn_text *t = begin_record(w);
    dsdn_text_open(t, '{');
    dsdn_text_member_string(t, "change", "genesis");
    int rc = row_json(w, t, true, w->value, w->value_len, error);
    dsdn_text_key(t, "proof");
    dsdn_text_open(t, '{');
    dsdn_text_member_hex(t, "genesis", w->input.genesis.hash, 32);
    if (w->begin) dsdn_text_member_decimal(t, "first_seq", w->begin);
    dsdn_text_close(t, '}');
    dsdn_text_close(t, '}');
    int ended = end_record(w, rc ? NULL : error);
    return rc ? rc : ended;
}

/* The batch, byte for byte, as a file of --batches. */
static int keep_batch(const struct why *w, const struct dsdn_prepared *p, struct dsdn_error *error)
{
    char path[OUTPUT_PATH_MAX];
    struct output out;
    const char *dir = w->options->batches;
    int len = snprintf(path, sizeof path, "%s/%llu.batch", dir, (unsigned long long)p->batch.header.sequence);
    if ((size_t)len >= sizeof path) return dsdn_fail(error, DSDN_E_USAGE, "the --batches path is too long");
    if (mkdir(dir, 0777) != 0 && errno != EEXIST) {
        int rc = dsdn_fail_errno(error, errno, "cannot create the directory");
        return dsdn_error_at(error, dir, DSDN_NO_OFFSET), rc;
    }
    int rc = output_open(&out, w->options->out, path, w->options->force, error);
    if (rc) return rc;
    rc = output_write(&out, p->batch.bytes, p->batch.len, error);
    return output_close(&out, rc, error);
}

/* Refused events about money, and what to do. */
static int tell_refused(struct why *w, const struct dsdn_prepared *p, uint64_t first, struct dsdn_error *error)
{
    int rc = DSDN_OK;
    if (!w->about_money) return rc;
    for (uint32_t op = 0; !rc && op < p->op_cnt; op++) {
        struct dsdn_text words;
        struct shown e;
        if (!p->outcomes[op]) continue;
        dsdn_text_init(&words, 4096, 0);
        if (why_money_refused(w->table, w->key, p, op, &words)) {
            struct dsdn_text *t = begin_record(w);
            event_show(&e, w->input.catalogue, p, op, first);
            story_event(t, &e);
            dsdn_text_put(t, "\n", 1);
            dsdn_text_put(t, words.bytes, words.len);
            rc = end_record(w, error);
        }
        dsdn_text_free(&words);
    }
    return rc;
}

/* How it stands now, and what comes next. */
static int tell_now(struct why *w, struct dsdn_error *error)
{
    struct dsdn_text words;
    int rc = DSDN_OK;
    if (!w->about_money) return rc;
    dsdn_text_init(&words, 16384, 0);
    why_money_now(dsdn_engine_state(w->session.engine), w->table, w->key, &words);
    if (words.len) {
        struct dsdn_text *t = begin_record(w);
        dsdn_text_format(t, "Now:\n");
        dsdn_text_put(t, words.bytes, words.len);
        rc = end_record(w, error);
    }
    dsdn_text_free(&words);
    return rc;
}

static int show_batch(struct why *w, const struct dsdn_prepared *p, uint64_t first, struct dsdn_error *error)
{
    int rc = w->no_memory ? dsdn_fail(error, DSDN_E_NO_MEMORY, "out of memory for the changes of one batch") : 0;
    w->seen += p->op_cnt;
    progress_at(&w->progress, p->batch.header.sequence + 1, w->seen);
    for (size_t i = 0; !rc && i < w->change_cnt; i++) rc = show(w, p, &w->changes[i], first, error);
    if (!rc && w->change_cnt && w->options->batches) rc = keep_batch(w, p, error);
    if (!rc) rc = tell_refused(w, p, first, error);
    w->change_cnt = w->values.len = 0;
    dsdn_text_clear(&w->words);
    return rc;
}

/* ---- from a replay --------------------------------------------------------------------------- */

static int applied(void *self, const struct dsdn_engine *engine, const struct dsdn_prepared *p,
                   const struct dsdn_record *record, struct dsdn_error *error)
{
    (void)record;
    return show_batch(self, p, dsdn_head(dsdn_engine_state(engine))->event_count - p->op_cnt, error);
}

static void watch(struct why *w)
{
    const struct dsdn_state *s = dsdn_engine_state(w->session.engine);
    w->hash = dsdn_key_hash(&s->hash_key, w->key, s->tables[w->table].desc->key_len);
    look(w, s, w->value, &w->value_len, &w->present);
    if (w->about_money) {
        dsdn_engine_record_movements(w->session.engine);
        /* A trimmed log can start with the row, and the first change is told relative to that. */
        why_money_step(&w->money, s, w->table, w->key, &(struct dsdn_step){.kind = DSDN_STEP_HEAD}, &w->words);
        dsdn_text_clear(&w->words);
    }
    dsdn_engine_observe(w->session.engine, stepped, w);
}

/* It ignores the log's own checkpoints, because the first event may have made the row. */
static int show_replayed(struct why *w, struct dsdn_error *error)
{
    struct conditions conditions = conditions_make(w->options);
    struct dsdn_replay_result result;
    struct dsdn_replay_options options = {
        .jobs = conditions.jobs, .skip = DSDN_CHECK_ALL, .has_end = true, .end = w->end, .interrupted = w->options->stop, .applied = applied, .self = w};
    int rc = session_begin(&w->session, &w->input, &conditions, NULL, 0, error);
    if (!rc) rc = session_reaches(&w->session, w->end, error);
    if (rc) return rc;
    w->begin = w->session.begin;
    watch(w);
    if (w->present) rc = show_genesis(w, error);
    if (!rc && !w->session.exhausted) rc = dsdn_replay(w->session.engine, w->input.source, &options, &result, error);
    w->answer.wanted &= session_next(&w->session) == w->answer.label.end; /* a log directory may have grown meanwhile */
    if (!rc && w->end != UINT64_MAX && session_next(&w->session) < w->end)
        rc = dsdn_fail_at(error, DSDN_E_NOT_FOUND, w->input.name, DSDN_NO_OFFSET,
                          "batch %llu is not in the source, which ends before batch %llu",
                          (unsigned long long)(w->end - 1), (unsigned long long)session_next(&w->session));
    return rc || !w->records.cnt ? rc : tell_now(w, error);
}

/* ---- from the cache -------------------------------------------------------------------------- */

static int show_collected(struct why *w, struct dsdn_error *error)
{
    const struct dsdn_prepared *p;
    uint64_t first;
    if (!w->change_cnt && !w->no_memory) return DSDN_OK;
    int rc = cache_batch(w->cache, w->sequence, &p, &first, error);
    return rc ? rc : show_batch(w, p, first, error);
}

static int collect(void *self, const struct row_version *version, struct dsdn_error *error)
{
    struct why *w = self;
    if (!take_value(w, version->value != NULL, version->value, version->len)) return DSDN_OK;
    if (version->initial) return show_genesis(w, error);
    int rc = version->sequence == w->sequence ? DSDN_OK : show_collected(w, error);
    w->sequence = version->sequence;
    w->no_memory |= !remember(w, &version->step);
    return rc;
}

static int show_indexed(struct why *w, struct dsdn_error *error)
{
    w->begin = cache_begin(w->cache);
    int rc = cache_history(w->cache, collect, w, error);
    return rc ? rc : show_collected(w, error);
}

static int show_saved(struct why *w, struct dsdn_error *error)
{
    const struct dsdn_buffer *text = &w->answer.text;
    int rc = DSDN_OK;
    for (size_t at = 0, len; !rc && at < text->len; at += len + 1) {
        len = strnlen((const char *)text->bytes + at, text->len - at);
        dsdn_text_put(records_begin(&w->records), text->bytes + at, len);
        rc = records_end(&w->records, error);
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
    struct cache_need need = {.end = w->end, .table = w->table, .key = w->key, .batches = true};
    if (!w->options->batches && answer_find(&w->answer, &w->input, w->end, w->people)) return show_saved(w, error);
    const bool needs_replay = w->about_money || (w->input.catalogue->rules && !cache_is_faultless(&w->input, w->end));
    w->cache = needs_replay ? NULL : cache_open(&w->input, &need);
    int rc = w->cache ? show_indexed(w, error) : show_replayed(w, error);
    if (!rc && !w->records.cnt && w->begin)
        rc = dsdn_fail(error, DSDN_E_NOT_FOUND, "table %s has had no row with the key %.200s since batch %llu, where the log starts%s",
                       w->options->table, w->options->key, (unsigned long long)w->begin, session_key_hint(w->options));
    if (!rc && !w->records.cnt)
        rc = dsdn_fail(error, DSDN_E_NOT_FOUND, "table %s never had a row with the key %.200s%s",
                       w->options->table, w->options->key, session_key_hint(w->options));
    if (!rc) answer_save(&w->answer);
    return rc;
}

static int explain(struct why *w, struct dsdn_error *error)
{
    const struct audit_options *o = w->options;
    enum format format;
    struct place at;
    int rc = why_format(o, &format, &w->people, error);
    if (!rc) rc = options_place("at", o->at, PLACES_AT, &at, error);
    if (!rc) rc = input_open(&w->input, o->arguments.items[0], o, error);
    if (!rc) rc = input_place(&w->input, &at, true, error);
    if (!rc) rc = session_row(&w->session, o, &w->table, w->key, error);
    if (rc) return rc;
    dsdn_catalogue_tables(w->input.catalogue, w->tables);
    w->about_money = w->people && catalogue_has(w->input.catalogue, CATALOGUE_MONEY) && why_money_covers(w->table);
    w->end = at.kind == PLACE_SEQUENCE ? at.number + 1 : UINT64_MAX;
    uint64_t count = w->input.source->count;
    progress_start(&w->progress, o, "replaying", w->end != UINT64_MAX ? w->end : count == UINT64_MAX ? 0 : count);
    if (output_is_standard(o->output))
        w->progress.options = o->force_progress ? w->progress.options : NULL; /* lines would mix */
    if (!rc) rc = records_open(&w->records, o->out, o->output, o->force, format, NULL, NULL, 0, error);
    if (rc) return rc;
    rc = show_history(w, error);
    progress_hide(&w->progress);
    return records_close(&w->records, rc, error);
}

int audit_why(const struct audit_options *options, struct dsdn_error *error)
{
    if (options->event && options->at) warn_ignored(options, "--at", "--event");
    if (options->event) return why_refused(options, error);
    if (!options->table || !options->key)
        return dsdn_fail(error, DSDN_E_USAGE, "why requires --table and --key, or --event");
    struct why *w = calloc(1, sizeof *w);
    if (!w) return dsdn_fail(error, DSDN_E_NO_MEMORY, "out of memory");
    w->options = options;
    w->session.input = &w->input;
    dsdn_text_init(&w->words, (size_t)8 << 20, 0);
    int rc = explain(w, error);
    cache_close(w->cache);
    answer_free(&w->answer);
    session_end(&w->session);
    input_close(&w->input);
    dsdn_buffer_free(&w->values);
    dsdn_text_free(&w->before);
    dsdn_text_free(&w->words);
    free(w->changes);
    free(w);
    return rc;
}
