#include "products/ledger/service/ledger_vouching.h"

#include "log/hash.h"
#include "log/text/paths.h"
#include "products/ledger/service/ledger.h"
#include "statemachine/final.h"

#include <assert.h>
#include <inttypes.h>
#include <sodium.h>

enum { REFRESH_MS = 1000, ASK_AGAIN_MS = 1 };

/* ---- the key ---- */

static int refuse_key(const char *whose, struct dsdn_error *error)
{
    return dsdn_fail(
        error, DSDN_E_USAGE,
        "--key is the %s's key, and --read-only must vouch independently of it; make another with "
        "`dsdn key auditor.key`",
        whose);
}

static int check_not_sequencer(const struct ledger *l, struct dsdn_error *error)
{
    const struct dsdn_sys_row_head *head = dsdn_head(host_state(&l->seq.host));
    return dsdn_equal32(head->authority, l->vouching.key.public_key) ? refuse_key("sequencer", error)
                                                                     : DSDN_OK;
}

static void set_key_aside(struct ledger *l)
{
    uint8_t seed[32];
    l->vouching.key = l->seq.key;
    dsdn_tagged("dsdn/read-only/1", l->vouching.key.secret, sizeof seed, seed);
    dsdn_sign_key_from_seed(&l->seq.key, seed);
    sodium_memzero(seed, sizeof seed);
}

/* ---- following the log ---- */

int ledger_vouching_open(struct ledger *l, struct dsdn_error *error)
{
    const struct coordinator_options *o = l->seq.options;
    if (o->read_only) {
        set_key_aside(l);
        return acknowledged_load(&l->vouching.acknowledged, o->rules, o->trusted_approvers,
                                 o->trusted_approver_cnt, error);
    }
    if (!declared_roots_exist(o->host.data)) return DSDN_OK;
    return dsdn_fail(
        error, DSDN_E_USAGE,
        "%.200s is the data directory of a read-only server; add --read-only, or use another --data",
        o->host.data);
}

int ledger_vouching_attach(struct ledger *l, struct dsdn_error *error)
{
    struct dsdn_store_info log;
    if (!l->seq.options->read_only) return DSDN_OK;
    dsdn_store_info(dsdn_follow_store(l->seq.follow), &log);
    const int rc = check_not_sequencer(l, error);
    return rc ? rc
              : declared_roots_open(&l->vouching.roots, l->seq.options->host.data, log.next_sequence != 0,
                                    error);
}

void ledger_vouching_close(struct ledger_vouching *v)
{
    acknowledged_free(&v->acknowledged);
    dsdn_sign_wipe(&v->key);
}

int ledger_vouching_applied(struct ledger *l, const struct dsdn_prepared *batch, struct dsdn_error *error)
{
    if (!l->seq.options->read_only) return DSDN_OK;
    const int rc = check_not_sequencer(l, error);
    return rc ? rc : declared_roots_note(&l->vouching.roots, dsdn_follow_engine(l->seq.follow), batch, error);
}

/* The sequencer can name any key as its standby, so only the newest state counts for that. */
int ledger_vouching_turn(struct ledger *l, struct dsdn_error *error)
{
    struct ledger_vouching *v = &l->vouching;
    struct dsdn_error why = DSDN_ERROR_INIT;
    if (!l->seq.host.has_state) return DSDN_OK;
    if (dsdn_equal32(dsdn_head(host_state(&l->seq.host))->next_authority, v->key.public_key))
        return refuse_key("standby", error);
    if (clock_ticks() < v->refreshed_ms + REFRESH_MS) return DSDN_OK;
    v->refreshed_ms = clock_ticks();
    if (acknowledged_refresh(&v->acknowledged, &why))
        dsdn_line(l->seq.lines, DSDN_WARN, "answers", "%s; the previous list of --rules stays in use",
                  why.message);
    return DSDN_OK;
}

/* ---- whether it signs ---- */

static bool has_read_whole_block(const struct dsdn_follow_status *log)
{
    return log->complete != DSDN_HEIGHT_NONE && log->want == log->complete + 1 &&
           log->newest.height == log->complete && log->newest.time_ms;
}

static bool finds_breach(const struct ledger *l, const struct dsdn_state *s, struct health *h)
{
    const enum ledger_alert_kind kind =
        ledger_alert_is_raised(l, ALERT_BOOKS, s) ? ALERT_BOOKS : ALERT_INVARIANT;
    if (!ledger_alert_is_raised(l, kind, s)) return false;
    health_because(h, "BREACH", "run dsdn-replay --verify for the details; signing goes on under new rules",
                   "%s broken by batch %" PRIu64, kind == ALERT_BOOKS ? "the books were" : "an invariant was",
                   l->alerts.list[kind].next - 1);
    return true;
}

/* What the log holds against the ledger.  Unlike the rest, it does not pass by itself. */
static bool finds_fault(const struct ledger *l, struct health *h)
{
    const struct ledger_vouching *v = &l->vouching;
    const struct dsdn_state *s = host_state(&l->seq.host);
    struct dsdn_error why = DSDN_ERROR_INIT;
    if (v->roots.false_next)
        health_because(h, "FALSE_ROOT", "run dsdn-replay --verify, and keep the log as evidence",
                       "in batch %" PRIu64
                       ", the sequencer declared a root that this server has not computed",
                       v->roots.false_next - 1);
    else if (rule_changes_check(s, &l->seq.genesis, &v->acknowledged, &why))
        health_because(h, "UNACKNOWLEDGED",
                       "review the change; the file of --rules is read again when it changes", "%s",
                       why.message);
    else
        return finds_breach(l, s, h);
    return true;
}

/* With tables that the ledger does not have yet, it would sign answers that no replay gives. */
static bool has_later_module(const struct ledger *l)
{
    const struct dsdn_engine *e = dsdn_follow_engine(l->seq.follow);
    return dsdn_engine_catalogue(e)->version > dsdn_head(dsdn_engine_state(e))->version;
}

static bool finds_obstacle(const struct ledger *l, struct health *h)
{
    const char *stale = ledger_staleness(l);
    struct dsdn_follow_status log;
    dsdn_follow_status(l->seq.follow, &log);
    if (l->seq.host.has_state && finds_fault(l, h)) return true;
    if (stale || l->failure.code || !has_read_whole_block(&log))
        health_because(h, stale ? stale : "CATCHING_UP", "check this server's Celestia node",
                       "this server may lack the ledger's newest batches");
    else if (!log.next)
        health_because(h, "NO_BATCH", "start the sequencer", "the ledger has no batch yet");
    else if (dsdn_follow_final(l->seq.follow) < log.next || log.included < log.next)
        health_because(h, "NOT_FINAL", "wait", "batch %" PRIu64 " can still be rolled back", log.next - 1);
    else if (has_later_module(l))
        health_because(h, "LATER_MODULE", "leave out --catalogue, or pass the module that is in force",
                       "the module of --catalogue has newer rules than the ledger");
    else
        return false;
    return true;
}

void ledger_vouching_health(const struct ledger *l, struct health *h)
{
    assert(l->seq.options->read_only);
    (void)finds_obstacle(l, h); /* h has the result */
}

/* ---- answering ---- */

/* JSON could not repeat every other target byte for byte. */
static bool is_printable(const char *target)
{
    while (*target > ' ' && *target <= '~') target++;
    return !*target;
}

static void ask_again(struct dsdn_request *r)
{
    void *self = r->state;
    r->state = nullptr;
    r->route->answer(self, r);
}

bool ledger_vouching_waits(struct ledger *l, struct dsdn_request *r)
{
    if (!l->meanwhile.is_serving) return false;
    r->state = l;
    dsdn_request_after(r, ASK_AGAIN_MS, ask_again);
    return true;
}

bool ledger_vouching_admit(const struct ledger *l, struct dsdn_request *r, const char *target)
{
    struct health obstacle = {};
    assert(l->seq.options->read_only && !l->meanwhile.is_serving && !l->reads_from);
    if (!is_printable(target))
        dsdn_answer_error(r, 400, "PARAMETER", "a signed question must be ASCII; percent-encode the rest");
    else if (finds_obstacle(l, &obstacle))
        dsdn_answer_error(r, 503, obstacle.code, WITHOUT_PATHS(obstacle.message));
    else
        return true;
    return false;
}

void ledger_vouching_write_claim(const struct ledger *l, const char *target, struct dsdn_text *t)
{
    struct dsdn_follow_status log;
    dsdn_follow_status(l->seq.follow, &log);
    dsdn_text_member_string(t, "question", target);
    dsdn_text_member_u64(t, "time_ms", dsdn_head(host_state(&l->seq.host))->time_ms);
    dsdn_text_member_u64(t, "as_of_ms", log.newest.time_ms);
}

void ledger_vouching_sign(const struct ledger *l, struct dsdn_request *r, const struct dsdn_text *body)
{
    uint8_t digest[32], both[DSDN_KEY_LEN + DSDN_SIGNATURE_LEN];
    char hex[(2 * sizeof both) + 1];
    dsdn_tagged(ROW_ANSWER_TAG, body->bytes, body->len, digest);
    memcpy(both, l->vouching.key.public_key, DSDN_KEY_LEN);
    dsdn_sign(&l->vouching.key, digest, both + DSDN_KEY_LEN);
    dsdn_hex_encode(both, sizeof both, hex);
    dsdn_answer_header(r, ANSWER_HEADER, hex);
}
