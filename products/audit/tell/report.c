/* report.c: what a run has shown, as the JSON object that scripts rely on (docs/man/dsdn-replay.1) and
 * as lines. */
#include "products/audit/decide/modules.h"
#include "statemachine/rules.h"
#include "statemachine/workers.h"
#include "views/output.h"
#include "products/audit/tell/conclusion.h"
#include "products/audit/tell/members.h"
#include "products/audit/check/conduct_text.h"
#include "products/audit/tell/preconfirmed_text.h"
#include "products/audit/tell/recheck.h"
#include "products/audit/tell/report_outages.h"
#include "products/audit/tell/written.h"
#include "products/audit/check/run.h"
#include "products/audit/derive/votes.h"
#include "products/audit/decide/invariants.h"
#include "products/audit/decide/words.h"

#include "log/filter.h"
#include "log/reading_key.h"
#include "log/typed.h"
#include "net/clock.h"
#include "log/text/plural.h"

#include <stdlib.h>
#include <sys/resource.h>

#define REPORT_MAX ((size_t)64 << 20)

/* ---- roles ----------------------------------------------------------------------------------- */

static bool listed(const char *list, const char *name)
{
    size_t len = strlen(name);
    for (;;) {
        size_t item = strcspn(list, ",");
        if (item == len && memcmp(list, name, len) == 0) return true;
        if (!list[item]) return false;
        list += item + 1;
    }
}

static bool wanted(const struct run *run, const char *role)
{
    return !run->options->roles || listed(run->options->roles, role);
}

static const struct dsdn_catalogue *newest_catalogue(const struct run *run)
{
    return run->session.engine ? dsdn_engine_catalogue(run->session.engine) : run->input.catalogue;
}

int report_roles(const struct run *run, struct dsdn_error *error)
{
    const char *list = run->options->roles;
    const struct dsdn_catalogue *catalogue = run->input.catalogue;
    while (list) {
        char name[64], known[256] = "system";
        size_t item = strcspn(list, ","), len = strlen(known);
        bool found = item == 6 && memcmp(list, "system", 6) == 0;
        for (uint32_t i = 0; i < catalogue->table_cnt; i++) {
            const char *role = catalogue->tables[i].role_name;
            found |= strlen(role) == item && memcmp(list, role, item) == 0;
            if (!strstr(known, role) && len + strlen(role) + 3 < sizeof known)
                len += (size_t)snprintf(known + len, sizeof known - len, ", %s", role);
        }
        snprintf(name, sizeof name, "%.*s", item < 63 ? (int)item : 63, list);
        if (!found) return dsdn_fail(error, DSDN_E_USAGE, "unknown role \"%s\"; this network has %s", name, known);
        list = list[item] ? list + item + 1 : NULL;
    }
    return DSDN_OK;
}

/* ---- numbers --------------------------------------------------------------------------------- */

static uint64_t elapsed_ms(const struct run *run)
{
    return clock_ticks() - run->begun + run->seconds_before_ms;
}

static uint64_t per_second(uint64_t events, uint64_t ms)
{
    return (uint64_t)((double)events * 1000.0 / (double)(ms ? ms : 1));
}

static uint64_t peak_rss(void)
{
    struct rusage usage;
    return getrusage(RUSAGE_SELF, &usage) == 0 ? (uint64_t)usage.ru_maxrss * 1024 : 0;
}

static int tally_order(const void *a, const void *b)
{
    const struct tally *x = a, *y = b;
    return x->outcome != y->outcome ? (int)x->outcome - (int)y->outcome : (int)x->code - (int)y->code;
}

/* Outcomes of the span: those of the state less those from before it.  OK is left out. */
static void rejected(const struct run *run, struct tallies *out)
{
    out->cnt = 0;
    if (!run->started) return;
    tallies_read(out, dsdn_engine_state(run->session.engine));
    uint32_t kept = 0;
    for (uint32_t i = 0; i < out->cnt; i++) {
        struct tally t = out->list[i];
        for (uint32_t k = 0; k < run->before.cnt; k++) {
            const struct tally *b = &run->before.list[k];
            if (b->outcome == t.outcome && b->code == t.code) t.count -= b->count;
        }
        if (t.outcome != DSDN_OUTCOME_OK && t.count) out->list[kept++] = t;
    }
    out->cnt = kept;
    qsort(out->list, kept, sizeof out->list[0], tally_order);
}

static void tally_name(const struct run *run, const struct tally *t, char *out, size_t cap)
{
    if (t->code)
        snprintf(out, cap, "%s:%s", dsdn_outcome_name(t->outcome),
                 dsdn_code_name(newest_catalogue(run), t->code));
    else
        snprintf(out, cap, "%s", dsdn_outcome_name(t->outcome));
}

/* The invariants that the report shows for the last state, numbered from 0; NULL: there are no more. */
static const struct dsdn_invariant *invariant_shown(const struct run *run, size_t number, bool *holds, char detail[INVARIANT_DETAIL_CAP])
{
    static const struct dsdn_invariant movements = {.name = "movements", .doc = "they explain every change of a balance"};
    if (!run->genesis || !run->has_roots) return NULL;
    const struct dsdn_catalogue *catalogue = dsdn_engine_rules(run->session.engine);
    *holds = !run->ledger.unbalanced;
    *detail = 0;
    if (catalogue->bookkeeping && number-- == 0) return &movements;
    if (!catalogue->invariants || !catalogue->invariants[number].name) return NULL;
    *holds = invariant_was_kept(&run->invariants, &catalogue->invariants[number], run->session.engine, run->genesis, detail);
    return &catalogue->invariants[number];
}

int report_verdict(const struct run *run, struct dsdn_error *error)
{
    struct dsdn_text text;
    dsdn_text_init(&text, REPORT_MAX, 0);
    dsdn_text_format(&text, "%-13s %s\n", "verdict:", conclusion_sentence(run, (char[VERDICT_MAX]){0}));
    return print_text(run->options->out, &text, error);
}

/* ---- JSON ------------------------------------------------------------------------------------ */

static void put_hex(struct dsdn_text *t, const char *key, const uint8_t hash[32], bool known)
{
    if (member_key(t, key, known)) dsdn_text_hex(t, hash, 32);
}

/* Height 0 is none. */
static void put_header(struct dsdn_text *t, const char *key, uint64_t height, const uint8_t hash[32])
{
    if (!member_key(t, key, height)) return;
    dsdn_text_open(t, '{');
    dsdn_text_member_u64(t, "height", height);
    dsdn_text_member_hex(t, "hash", hash, 32);
    dsdn_text_close(t, '}');
}

static void put_span(struct dsdn_text *t, const struct run *run)
{
    member_u64(t, "first_seq", run->done.first, audited_batches(&run->done));
    member_u64(t, "last_seq", run->done.next - 1, audited_batches(&run->done));
    dsdn_text_member_u64(t, "batches", audited_batches(&run->done));
    dsdn_text_member_u64(t, "events", run->done.events);
}

static void put_rejected(struct dsdn_text *t, const struct run *run)
{
    struct tallies list;
    rejected(run, &list);
    dsdn_text_key(t, "rejected");
    dsdn_text_open(t, '{');
    for (uint32_t i = 0; i < list.cnt; i++) {
        char name[96];
        tally_name(run, &list.list[i], name, sizeof name);
        dsdn_text_member_u64(t, name, list.list[i].count);
    }
    dsdn_text_close(t, '}');
}

static void put_roots(struct dsdn_text *t, const struct run *run)
{
    put_hex(t, "root", run->roots.state, run->has_roots);
    dsdn_text_key(t, "roles");
    dsdn_text_open(t, '{');
    for (uint32_t i = 0; run->has_roots && i < run->roots.role_cnt; i++)
        if (wanted(run, run->roots.roles[i].name))
            put_hex(t, run->roots.roles[i].name, run->roots.roles[i].root, true);
    dsdn_text_close(t, '}');
    put_hex(t, "transcript",
            run->has_roots ? dsdn_head(dsdn_engine_state(run->session.engine))->transcript : NULL,
            run->has_roots);
    if (run->options->root_every) {
        dsdn_text_key(t, "roots");
        dsdn_text_open(t, '[');
        for (size_t i = 0; i < run->done.rooted_cnt; i++) {
            dsdn_text_open(t, '{');
            dsdn_text_member_u64(t, "seq", run->done.rooted[i].sequence);
            put_hex(t, "root", run->done.rooted[i].root, true);
            dsdn_text_close(t, '}');
        }
        dsdn_text_close(t, ']');
    }
    if (run->has_digest) put_hex(t, "digest", run->digest, true);
    if (run->options->fingerprint) put_hex(t, "fingerprint", run->fingerprint, audited_batches(&run->done) > 0);
    if (run->plan.checks & DSDN_CHECK_EVENT_IDS) put_hex(t, "event_id_sum", run->done.event_id_sum, true);
}

/* Heights whose namespace data is proved complete, those of earlier runs with the same --state among them. */
static uint64_t proved_heights(const struct run *run)
{
    const struct da_facts *da = run->input.da;
    return da && da->complete != DSDN_HEIGHT_NONE ? da->complete + 1 - da->start : 0;
}

static void put_as_of(struct dsdn_text *t, const struct run *run)
{
    const struct da_facts *da = run->input.da;
    if (!member_key(t, "as_of", proved_heights(run))) return;
    dsdn_text_open(t, '{');
    dsdn_text_member_u64(t, "height", da->complete);
    member_u64(t, "time", da->time_ms, da->time_ms);
    dsdn_text_member_u64(t, "included", da->included);
    dsdn_text_member_u64(t, "settled", da->settled);
    dsdn_text_close(t, '}');
}

static const char *anchor_source(const struct run *run)
{
    const struct da_facts *da = run->input.da;
    const char *own = run->input.kind == INPUT_ARCHIVE ? "archive" : "directory";
    if (!da || da->complete == DSDN_HEIGHT_NONE) return pins_name_network(&run->verdict.pins) ? "pinned" : NULL;
    if (!proven_is_anchored(da)) return run->input.kind == INPUT_DA ? "node" : own;
    const enum anchor_kind kind = da->trust.anchor.kind;
    if (kind == ANCHOR_BASE && !pins_name_network(&run->verdict.pins)) return own;
    return kind == ANCHOR_TICKET ? "ticket" : kind == ANCHOR_PRIOR ? "prior" : "pinned";
}

/* What the verdict rests on. */
static void put_anchor(struct dsdn_text *t, const struct run *run)
{
    const struct da_facts *da = run->input.da;
    dsdn_text_key(t, "anchor");
    dsdn_text_open(t, '{');
    put_hex(t, "genesis", run->input.genesis.hash, run->input.genesis.bytes != NULL);
    put_header(t, "header", da ? da->trust.anchor.header.height : 0, da ? da->trust.anchor.header.hash : NULL);
    put_hex(t, "checkpoint", run->session.root, !dsdn_zero32(run->session.root));
    member_text(t, "source", anchor_source(run));
    dsdn_text_close(t, '}');
}

static void put_unproven(struct dsdn_text *t, const struct run *run)
{
    const struct da_facts *da = run->input.da;
    if (!da || !da->unproven.cnt) return;
    dsdn_text_key(t, "unproven");
    dsdn_text_open(t, '{');
    dsdn_text_member_u64(t, "from", da->unproven.from);
    dsdn_text_member_u64(t, "batches", da->unproven.cnt);
    member_bool(t, "left_out", !da->unproven.is_read);
    dsdn_text_member_string(t, "why", da->gap);
    dsdn_text_close(t, '}');
}

/* What a reader can compare with a block explorer. */
static void put_last_header(struct dsdn_text *t, const struct run *run)
{
    const struct da_facts *da = run->input.da;
    put_header(t, "last_header", proved_heights(run) && !dsdn_zero32(da->hash) ? da->complete : 0, da ? da->hash : NULL);
    if (proved_heights(run) && da->trust.exact_from > da->start) dsdn_text_member_u64(t, "exact_from_height", da->trust.exact_from);
    if (da && trust_witnessed(&da->trust)) dsdn_text_member_u64(t, "witnessed_height", trust_witnessed(&da->trust));
}

static void put_pins(struct dsdn_text *t, const struct run *run)
{
    dsdn_text_key(t, "pins");
    dsdn_text_open(t, '[');
    for (enum pin pin = 0; pin < PINS; pin++) {
        const bool is_implied = run->hooks.implied_pins & PIN_SET(pin);
        if (!(run->plan.pins & PIN_SET(pin)) || (is_implied && run->verdict.pins.results[pin] != PIN_DIFFERS)) continue;
        dsdn_text_open(t, '{');
        dsdn_text_member_string(t, "option", pin_option(pin));
        dsdn_text_member_string(t, "result", pin_result_name(run->verdict.pins.results[pin]));
        dsdn_text_close(t, '}');
    }
    dsdn_text_close(t, ']');
}

static void put_base(struct dsdn_text *t, const struct run *run)
{
    const struct base base = run_base(run);
    dsdn_text_key(t, "taken_on_trust");
    dsdn_text_open(t, '[');
    if (base.next) {
        dsdn_text_open(t, '{');
        dsdn_text_member_string(t, "kind", base.kind == BASE_CHECKPOINT ? "checkpoint" : "trusted_state");
        dsdn_text_member_u64(t, "seq", base.next - 1);
        if (!dsdn_zero32(base.root)) dsdn_text_member_hex(t, "root", base.root, 32);
        dsdn_text_close(t, '}');
    }
    dsdn_text_close(t, ']');
    if (!member_key(t, "holds_from", run->started)) return;
    dsdn_text_open(t, '{');
    dsdn_text_member_u64(t, "seq", base.next);
    if (member_key(t, "height", proved_heights(run))) dsdn_text_u64(t, run->input.da->start);
    put_hex(t, "trusted_root", base.root, base.next && !dsdn_zero32(base.root));
    if (run->voucher_cnt) {
        dsdn_text_member_u64(t, "validators", run->voucher_cnt);
        dsdn_text_member_u64(t, "agree", run->agree_cnt);
    }
    dsdn_text_close(t, '}');
}

static void put_invariants(struct dsdn_text *t, const struct run *run)
{
    char detail[INVARIANT_DETAIL_CAP];
    dsdn_text_key(t, "invariants");
    dsdn_text_open(t, '[');
    const struct dsdn_invariant *i;
    bool holds;
    for (size_t n = 0; (i = invariant_shown(run, n, &holds, detail)); n++) {
        dsdn_text_open(t, '{');
        dsdn_text_member_string(t, "name", i->name);
        member_bool(t, "holds", holds);
        dsdn_text_member_string(t, "detail", *detail ? detail : i->doc);
        dsdn_text_close(t, '}');
    }
    dsdn_text_close(t, ']');
}

/* The faults of the log, and then the first cases of other misconduct that is not acknowledged. */
static void put_findings(struct dsdn_text *t, const struct run *run)
{
    size_t room = 16;
    dsdn_text_key(t, "findings");
    dsdn_text_open(t, '[');
    for (size_t i = 0; i < run->finding_cnt; i++) finding_write(t, &run->findings[i]);
    for (enum gravity gravity = GRAVITY_BATCH; gravity > GRAVITY_KNOWN; gravity--)
        for (size_t i = 0; room && i < run->conduct.cnt; i++) {
            if (misconduct_gravity(&run->conduct.list[i], &run->known) != gravity) continue;
            const struct dsdn_error found = misconduct_error(&run->conduct.list[i]);
            finding_write(t, &found);
            room--;
        }
    dsdn_text_close(t, ']');
}

static void put_verified(struct dsdn_text *t, const struct run *run)
{
    dsdn_text_key(t, "verified");
    dsdn_text_open(t, '{');
    dsdn_text_member_u64(t, "da", proved_heights(run));
    dsdn_text_member_u64(t, "chain", audited_batches(&run->done));
    dsdn_text_member_u64(t, "signatures", run->done.signatures);
    dsdn_text_member_u64(t, "attestations", run->done.attestations);
    dsdn_text_close(t, '}');
    dsdn_text_key(t, "unverified");
    dsdn_text_open(t, '[');
    for (uint32_t i = 0; i < run->verdict.gaps.cnt; i++) {
        dsdn_text_open(t, '{');
        dsdn_text_member_u64(t, "from", run->verdict.gaps.list[i].from);
        dsdn_text_member_u64(t, "to", run->verdict.gaps.list[i].to);
        dsdn_text_member_string(t, "why", run->verdict.gaps.list[i].why);
        dsdn_text_close(t, '}');
    }
    dsdn_text_close(t, ']');
    modules_members(run->session.engine, &run->input.genesis, &run->done.ledger, t);
    changes_member(&run->changes, t);
    put_invariants(t, run);
    put_findings(t, run);
    if (run->input.votes) votes_member(t, run->input.votes);
    conduct_member(t, &run->conduct, &run->known);
    conclusion_members(run, t);
    put_unproven(t, run);
    put_base(t, run);
    put_as_of(t, run);
    put_anchor(t, run);
    put_pins(t, run);
    put_last_header(t, run);
    member_u64(t, "verdict_time", conclusion_time(run), conclusion_time(run));
}

static void put_network(struct dsdn_text *t, const struct run *run)
{
    const struct dsdn_genesis *g = &run->input.genesis;
    if (member_key(t, "network", g->bytes)) dsdn_text_bytes(t, g->event.network_id.bytes, g->event.network_id.len);
    put_hex(t, "genesis", g->hash, g->bytes != NULL);
}

static void put_private(struct dsdn_text *t, const struct run *run)
{
    const struct dsdn_reading_key *key = run->input.genesis.reading_key;
    const struct key_end end = run->input.da ? run->input.da->key_end : (struct key_end){0};
    if (!key) return;
    const uint32_t last_day = end.height ? end.last_day : dsdn_reading_key_days(key).last;
    dsdn_text_key(t, "private");
    dsdn_text_open(t, '{');
    dsdn_text_member_string(t, "key_ends", dsdn_reading_date(last_day, (char[DSDN_READING_DATE]){0}));
    member_u64(t, "unread_from_height", end.height, end.height);
    dsdn_text_close(t, '}');
}

void report_write(struct dsdn_text *t, const struct run *run, int rc, const struct dsdn_error *failure)
{
    uint64_t ms = elapsed_ms(run);
    dsdn_text_open(t, '{');
    member_bool(t, "ok", !rc);
    member_bool(t, "valid", run->options->verify && !run->verdict.log.code);
    member_bool(t, "complete", !run->verdict.log.code && !run->verdict.gaps.cnt);
    put_network(t, run);
    put_private(t, run);
    put_span(t, run);
    put_rejected(t, run);
    put_roots(t, run);
    put_verified(t, run);
    if (run->cosigners_checked) cosigners_member(run->cosigners, t);
    if (run->hooks.json) run->hooks.json(run->hooks.self, t);
    if (run->receipts) receipts_json(run->receipts, t);
    if (run->results) run->options->optional->results_json(run->results, t);
    if (run->preconfirmed.cnt) preconfirmed_member(t, &run->preconfirmed);
    dsdn_text_key(t, "seconds");
    dsdn_text_milli(t, ms);
    dsdn_text_member_u64(t, "events_per_second", per_second(run->done.events, ms));
    dsdn_text_member_u64(t, "bytes", run->done.bytes);
    if (run->options->verbose) dsdn_text_member_u64(t, "batches_applied", run->input.applied + run->replayed);
    dsdn_text_member_u64(t, "peak_rss_bytes", peak_rss());
    dsdn_text_key(t, "apply_cpu_seconds");
    dsdn_text_milli(t, dsdn_workers_serial_ns() / 1000000);
    if (run->resume[0]) dsdn_text_member_string(t, "resume", run->resume);
    conclusion_summary(run, t);
    dsdn_text_member_string(t, "verdict", conclusion_sentence(run, (char[VERDICT_MAX]){0}));
    if (member_key(t, "error", rc)) finding_write(t, failure);
    dsdn_text_close(t, '}');
}

int report_json(struct run *run, int rc, const struct dsdn_error *failure, struct dsdn_error *error)
{
    struct dsdn_text text;
    dsdn_text_init(&text, REPORT_MAX, 0);
    report_write(&text, run, rc, failure);
    dsdn_text_line(&text);
    return print_text(run->options->out, &text, error);
}

int report_page(struct run *run, int rc, const struct dsdn_error *failure, struct dsdn_error *error)
{
    const struct audit_options *o = run->options;
    struct dsdn_text text, *t = &text;
    struct output out;
    dsdn_text_init(t, REPORT_MAX, 0);
    dsdn_text_open(t, '{');
    dsdn_text_member_string(t, "source", run->input.kind == INPUT_DA ? "Celestia" : o->arguments.items[0]);
    dsdn_text_member_string(t, "program", "dsdn-replay " DSDN_VERSION);
    dsdn_text_member_string(t, "check_again", recheck_command(run, (char[RECHECK_MAX]){0}));
    dsdn_text_key(t, "run");
    report_write(t, run, rc, failure);
    picture_members(run->picture, t, newest_catalogue(run));
    if (audited_batches(&run->done) && run->input.genesis.event.da_chain_id.len && !run->input.catalogue->certified) {
        dsdn_text_key(t, "outages");
        outages_write(&run->input, run->done.first, run->done.next, run->session.engine ? dsdn_engine_state(run->session.engine) : NULL, t);
    }
    recovery_member(&run->recovery, run->session.engine, t);
    dsdn_text_close(t, '}');
    dsdn_text_line(t);
    int failed = dsdn_text_status(t, error);
    if (!failed) failed = output_open(&out, o->out, o->output, o->force, error);
    if (!failed) {
        failed =
            o->json ? output_write(&out, t->bytes, t->len, error) : page_write(&out, t->bytes, t->len, error);
        failed = output_close(&out, failed, error);
    }
    if (!failed) written_note(o, rc);
    if (failed && rc) (void)fprintf(o->err, "dsdn-replay: the report was not written: %s\n", error->message);
    dsdn_text_free(t);
    return failed;
}

/* ---- lines ----------------------------------------------------------------------------------- */

static void line_hex(struct dsdn_text *t, const char *key, const uint8_t hash[32])
{
    char hex[65];
    dsdn_hex_encode(hash, 32, hex);
    dsdn_text_format(t, "%-13s %s\n", key, hex);
}

static int most_frequent_first(const void *a, const void *b)
{
    const struct tally *x = a, *y = b;
    return x->count != y->count ? (x->count < y->count ? 1 : -1) : tally_order(a, b);
}

/* The total and the most frequent reason; with --verbose, one line for each reason. */
static void lines_rejected(struct dsdn_text *t, const struct run *run)
{
    struct tallies list;
    uint64_t sum = 0;
    char name[96];
    rejected(run, &list);
    qsort(list.list, list.cnt, sizeof *list.list, most_frequent_first);
    for (uint32_t i = 0; i < list.cnt; i++) sum += list.list[i].count;
    dsdn_text_format(t, "%-13s %llu", "rejected:", (unsigned long long)sum);
    if (list.cnt && !run->options->verbose) {
        tally_name(run, &list.list[0], name, sizeof name);
        dsdn_text_format(t, " (%s %llu", name, (unsigned long long)list.list[0].count);
        if (list.cnt > 1)
            dsdn_text_format(t, " and %s; -v lists all", COUNTED(list.cnt - 1, "other reason", "other reasons"));
        dsdn_text_format(t, ")");
    }
    dsdn_text_format(t, "\n");
    for (uint32_t i = 0; run->options->verbose && i < list.cnt; i++) {
        tally_name(run, &list.list[i], name, sizeof name);
        dsdn_text_format(t, "%14s%s %llu\n", "", name, (unsigned long long)list.list[i].count);
    }
}

static void lines_roots(struct dsdn_text *t, const struct run *run, bool whole)
{
    const struct audit_options *o = run->options;
    for (size_t i = 0; run->options->root_every && i < run->done.rooted_cnt; i++) {
        char key[40];
        snprintf(key, sizeof key, "root@%llu:", (unsigned long long)run->done.rooted[i].sequence);
        line_hex(t, key, run->done.rooted[i].root);
    }
    if (!run->has_roots) return;
    bool all_hashes = o->verbose || o->all_hashes;
    for (uint32_t i = 0; (all_hashes || o->roles) && i < run->roots.role_cnt; i++) {
        char key[80];
        if (!wanted(run, run->roots.roles[i].name)) continue;
        snprintf(key, sizeof key, "%s:", run->roots.roles[i].name);
        line_hex(t, key, run->roots.roles[i].root);
    }
    if (all_hashes) line_hex(t, "transcript:", dsdn_head(dsdn_engine_state(run->session.engine))->transcript);
    if (run->has_digest) line_hex(t, "digest:", run->digest);
    if (run->options->fingerprint && audited_batches(&run->done)) line_hex(t, "fingerprint:", run->fingerprint);
    if (run->plan.checks & DSDN_CHECK_EVENT_IDS && (all_hashes || o->hashes))
        line_hex(t, "event ids:", run->done.event_id_sum);
    /* Of a run that stopped early nobody may take the root for the result. */
    if (whole) line_hex(t, "root:", run->roots.state);
}

static void lines_primary(struct dsdn_text *t, const struct run *run)
{
    const struct da_facts *da = run->input.da;
    char hex[65];
    if (!da || da->complete == DSDN_HEIGHT_NONE) return;
    dsdn_text_format(t, "%-13s heights %llu..%llu complete, %s included, %llu final\n",
                     "primary:", (unsigned long long)da->start, (unsigned long long)da->complete,
                     COUNTED(da->included, "batch", "batches"),
                     (unsigned long long)da->settled);
    if (!da->trust.anchor.header.height || !anchor_source(run)) return;
    dsdn_hex_encode(da->trust.anchor.header.hash, 32, hex);
    dsdn_text_format(t, "%-13s height %llu, %s (%s)\n", "anchor:", (unsigned long long)da->trust.anchor.header.height, hex,
                     anchor_source(run));
    if (dsdn_zero32(da->hash)) return;
    dsdn_hex_encode(da->hash, 32, hex);
    dsdn_text_format(t, "%-13s height %llu, %s (%s%s)\n", "last header:", (unsigned long long)da->complete, hex,
                     verdict_date(da->time_ms, (char[VERDICT_DATE_CAP]){0}), trust_witnessed(&da->trust) >= da->complete ? ", witnessed" : "");
}

static void lines_trusted(struct dsdn_text *t, const struct run *run)
{
    const struct da_facts *da = run->input.da;
    const struct base base = run_base(run);
    const uint64_t first = base.next;
    char hex[65];
    if (!first) return;
    dsdn_text_format(t, "%-13s batch %llu on", "holds from:", (unsigned long long)first);
    if (da && da->complete != DSDN_HEIGHT_NONE)
        dsdn_text_format(t, ", height %llu", (unsigned long long)da->start);
    dsdn_hex_encode(base.root, 32, hex);
    if (run->voucher_cnt)
        dsdn_text_format(t, "\n%-13s %u of %s, for the state after batch %llu, root %s\n",
                         "vouching:", run->agree_cnt, COUNTED(run->voucher_cnt, "validator", "validators"), (unsigned long long)first - 1, hex);
    else
        dsdn_text_format(t, "\n%-13s the state after batch %llu, root %s\n",
                         "on trust:", (unsigned long long)first - 1, hex);
}

/* The verdict always names both.  To keep a report short, they get lines only where the audit has dealt with them. */
static void lines_subject(struct dsdn_text *t, const struct run *run)
{
    const struct subject *subject = &run->subject;
    if ((run->options->from || run->options->to) && *subject->period) dsdn_text_format(t, "%-13s %s\n", "period:", subject->period);
    if (run->input.da && subject->chain_kind)
        dsdn_text_format(t, "%-13s %s (%s)\n", "celestia:", subject->chain, subject_chain_kind(subject));
}

static void lines_invariants(struct dsdn_text *t, const struct run *run)
{
    char detail[INVARIANT_DETAIL_CAP];
    const struct dsdn_invariant *i;
    bool holds;
    for (size_t n = 0; (i = invariant_shown(run, n, &holds, detail)); n++) {
        dsdn_text_format(t, "%-13s %s %s: %s\n", !n ? "invariants:" : "", i->name, holds ? "ok" : "BROKEN",
                         *detail ? detail : i->doc);
    }
}

int report_text(struct run *run, bool whole, struct dsdn_error *error)
{
    struct dsdn_text text, *t = &text;
    uint64_t ms = elapsed_ms(run), mib10 = run->done.bytes * 10 >> 20;
    if (!run->started) return DSDN_OK;
    dsdn_text_init(t, REPORT_MAX, 0);
    char network[64];
    int len = snprintf(network, sizeof network, "%.*s", (int)run->input.genesis.event.network_id.len,
                       (const char *)run->input.genesis.event.network_id.bytes);
    dsdn_text_format(t, "%-13s %.*s\n", "network:", (int)dsdn_shown(network, (size_t)len), network);
    line_hex(t, "genesis:", run->input.genesis.hash);
    if (audited_batches(&run->done))
        dsdn_text_format(t, "%-13s %llu (%llu..%llu)\n", "batches:", (unsigned long long)audited_batches(&run->done),
                         (unsigned long long)run->done.first, (unsigned long long)run->done.next - 1);
    else
        dsdn_text_format(t, "%-13s 0\n", "batches:");
    dsdn_text_format(t, "%-13s %llu\n", "events:", (unsigned long long)run->done.events);
    lines_rejected(t, run);
    if (run->receipts) receipts_lines(run->receipts, &text);
    if (run->results) run->options->optional->results_lines(run->results, &text);
    if (run->plan.checks & DSDN_CHECK_SIGNATURES && run->input.catalogue->certified && !run->verdict.gaps.cnt)
        dsdn_text_format(t, "%-13s the %s of %s, and the stateless checks of %s\n", "verified:",
                         run->input.derived ? "order" : "certificates", COUNTED(audited_batches(&run->done), "batch", "batches"),
                         COUNTED(run->done.events, "event", "events"));
    else if (run->plan.checks & DSDN_CHECK_SIGNATURES || run_proved(run))
        dsdn_text_format(t, "%-13s %s, %s\n",
                         "verified:", COUNTED(run->done.signatures, "signature", "signatures"),
                         COUNTED(run->done.attestations, "declared root", "declared roots"));
    modules_lines(run->session.engine, &run->input.genesis, &run->done.ledger, t);
    changes_lines(&run->changes, t);
    lines_invariants(t, run);
    if (run->input.votes) votes_lines(t, run->input.votes);
    if (run->preconfirmed.cnt) preconfirmed_lines(t, &run->preconfirmed, run->options->verbose);
    conduct_lines(t, &run->conduct, &run->known, run->options->verbose);
    lines_primary(t, run);
    if (run->input.da && run->input.da->unproven.cnt)
        dsdn_text_format(t, "%-13s %s\n", "unproven:", unproven_words(run->input.da, (char[UNPROVEN_WORDS_CAP]){0}));
    for (uint32_t i = 0; i < run->verdict.gaps.cnt; i++)
        dsdn_text_format(t, "%-13s %llu..%llu: %s\n", "unverified:", (unsigned long long)run->verdict.gaps.list[i].from,
                         (unsigned long long)run->verdict.gaps.list[i].to, run->verdict.gaps.list[i].why);
    lines_subject(t, run);
    dsdn_text_format(t, "%-13s %s\n", "assurance:", assurance_name(run->verdict.assurance));
    if (whole && conclusion_not_proven(run)) dsdn_text_format(t, "%-13s %s\n", "not proven:", conclusion_not_proven(run));
    lines_trusted(t, run);
    for (uint32_t i = 0; conclusion_warning(run, i); i++) dsdn_text_format(t, "%-13s %s\n", "warning:", conclusion_warning(run, i));
    if (run->cosigners_checked) cosigners_line(run->cosigners, 13, t);
    dsdn_text_format(t, "%-13s %llu.%03llu s, %llu events/s, %llu.%llu MiB\n",
                     "time:", (unsigned long long)ms / 1000, (unsigned long long)ms % 1000,
                     (unsigned long long)per_second(run->done.events, ms), (unsigned long long)mib10 / 10,
                     (unsigned long long)mib10 % 10);
    lines_roots(t, run, whole);
    return print_text(run->options->out, t, error);
}
