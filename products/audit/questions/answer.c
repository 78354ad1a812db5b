/* answer.c: `answer`: whether a read-only server's signed answer was true (docs/formats/answer.md).
 *
 * An answer claims a block of Celestia with its time, the state that was the newest after that block, and
 * what that state says.  So this audits the log up to the block, and repeats the question when the state
 * passes by. Both "true" and "false" need a canonical audit.  Status 3 always accuses the signer, and never
 * the source.
 *
 * A liar could name a block that no source reaches.  In that case all of the source is audited, which may
 * refute the answer, but cannot confirm it. */
#include "products/audit/audit.h"
#include "products/audit/check/run.h"
#include "products/audit/decide/words.h"
#include "products/audit/questions/answer_evidence.h"
#include "log/typed.h"
#include "views/lists/row_answer.h"

#include <inttypes.h>
#include <stdarg.h>
#include <stdlib.h>

enum { ANSWER_MAX = 16 << 20, REASON_CAP = 240, SHOWN_MAX = 2000, CURSOR_DIGITS = 32 };

enum finding { CANNOT_TELL, IS_TRUE, IS_FALSE };

struct checking {
    const struct answer_evidence *claim;
    struct run *run; /* once the source is open */
    bool has_state;  /* the log has as many batches as the claim, and the next two are about that state */
    bool may_roll_back;
    char difference[REASON_CAP];     /* from the claim; empty: none */
    json_t *signed_part, *true_part; /* where the rows differ; either may be NULL */
    enum finding finding;
    char reason[REASON_CAP]; /* why it is false */
};

/* ---- the state ---- */

[[gnu::format(printf, 2, 3)]] static void differs(struct checking *c, const char *format, ...)
{
    va_list arguments;
    va_start(arguments, format);
    (void)vsnprintf(c->difference, sizeof c->difference, format, arguments);
    va_end(arguments);
}

static bool are_equal(const json_t *a, const json_t *b)
{
    return (!a && !b) || json_equal(a, b);
}

static void compare_members(struct checking *c, const json_t *truth)
{
    static const char *const members[] = {"table", "key", "row", "rows", "more", "after", "root", "proof"};
    for (size_t i = 0; i < sizeof members / sizeof *members; i++) {
        json_t *a = json_object_get(c->claim->body, members[i]), *b = json_object_get(truth, members[i]);
        if (are_equal(a, b)) continue;
        differs(c, "the member \"%s\" differs", members[i]);
        if (json_is_array(a) && json_is_array(b)) {
            size_t at = 0;
            while (are_equal(json_array_get(a, at), json_array_get(b, at))) at++;
            a = json_array_get(a, at);
            b = json_array_get(b, at);
            differs(c, "row %zu of the page differs", at + 1);
        }
        c->signed_part = json_incref(a);
        c->true_part = json_incref(b);
        return;
    }
}

static int repeat_question(struct checking *c, struct dsdn_engine *engine, struct dsdn_error *error)
{
    struct dsdn_error why = DSDN_ERROR_INIT;
    struct row_orders orders = {};
    struct row_question question;
    struct dsdn_text t;
    dsdn_text_init(&t, ANSWER_MAX, 0);
    dsdn_text_open(&t, '{');
    int rc = row_question_parse(c->claim->question, &question, &why);
    if (!rc) rc = row_answer_write(&t, engine, &question, &orders, &why);
    dsdn_text_close(&t, '}');
    if (!rc) rc = dsdn_text_status(&t, &why);
    json_t *truth = rc ? nullptr : answer_parse(t.bytes, t.len);
    if (!rc && !truth) rc = dsdn_fail(&why, DSDN_E_NO_MEMORY, "no memory for the true answer");
    if (truth) compare_members(c, truth);
    json_decref(truth);
    dsdn_text_free(&t);
    row_question_free(&question);
    row_orders_forget(&orders);
    if (rc != DSDN_E_USAGE && rc != DSDN_E_NOT_FOUND) return fail_as(rc, &why, error);
    differs(c, "that state has no answer to the question: %.180s", why.message);
    return DSDN_OK;
}

static int on_batch(void *self, const struct dsdn_engine *engine, const struct dsdn_prepared *,
                    struct dsdn_error *error)
{
    struct checking *c = self;
    const struct answer_evidence *claim = c->claim;
    const struct dsdn_state *s = dsdn_engine_state(engine);
    const struct dsdn_sys_row_head *head = dsdn_head(s);
    char cursor[24 + CURSOR_DIGITS];
    if (head->sequence != claim->next) return DSDN_OK;
    c->has_state = true;
    c->may_roll_back = s->tables[dsdn_sys_TABLE_quorum_member].live_cnt != 0;
    (void)snprintf(cursor, sizeof cursor, "%" PRIu64 "-%.*s", head->sequence, CURSOR_DIGITS,
                   HEX(head->batch_hash));
    if (strcmp(cursor, claim->cursor) != 0)
        differs(c, "the log never had the state %.60s; after as many batches, it has %s", claim->cursor,
                cursor);
    else if (head->time_ms != claim->time_ms)
        differs(c, "the time of that state's batch is %" PRIu64 ", not %" PRIu64, head->time_ms,
                claim->time_ms);
    else
        return repeat_question(c, c->run->session.engine, error);
    return DSDN_OK;
}

/* ---- the decision ---- */

static int on_opened(void *self, struct run *run, struct dsdn_error *error)
{
    struct checking *c = self;
    c->run = run;
    if (dsdn_equal32(run->input.genesis.hash, c->claim->genesis)) return DSDN_OK;
    return dsdn_fail(error, DSDN_E_INCOMPLETE, "the answer is about the ledger %s, and the source has %s",
                     HEX(c->claim->genesis), HEX(run->input.genesis.hash));
}

/* Blocks without any batch have no assurance of their own. */
static bool is_proven(const struct checking *c, const struct run *run)
{
    const struct da_facts *da = run->input.da;
    if (!c->run || !proven_whole(da) || !dsdn_equal32(run->input.genesis.hash, c->claim->genesis))
        return false;
    if (!da->next)
        return proven_is_anchored(da) && da->start <= da->da_start &&
               dsdn_error_exit(run->verdict.log.code) == 6;
    return run->whole && run->verdict.assurance == ASSURANCE_CANONICAL && run->done.next == da->next;
}

[[gnu::format(printf, 2, 3)]] static enum finding refute(struct checking *c, const char *format, ...)
{
    va_list arguments;
    va_start(arguments, format);
    (void)vsnprintf(c->reason, sizeof c->reason, format, arguments);
    va_end(arguments);
    return IS_FALSE;
}

static enum finding decide(struct checking *c, const struct da_facts *da)
{
    const struct answer_evidence *claim = c->claim;
    const bool is_its_block = da->complete == claim->height;
    const bool is_sure = is_its_block || !c->may_roll_back || claim->next < da->settled;
    if (c->has_state && *c->difference && is_sure) return refute(c, "%s", c->difference);
    if (claim->height < da->da_start)
        return refute(c, "the ledger begins at block %" PRIu64 ", after the answer's", da->da_start);
    if (da->complete > claim->height) return CANNOT_TELL;
    if (is_its_block ? da->next != claim->next : da->next > claim->next && is_sure)
        return refute(
            c, "after block %" PRIu64 " the log had %" PRIu64 " batches, and the answer's state has %" PRIu64,
            da->complete, da->next, claim->next);
    if (is_its_block ? da->time_ms != claim->as_of_ms : da->time_ms > claim->as_of_ms)
        return refute(c,
                      "the time of block %" PRIu64 " is %" PRIu64 ", and the answer gives block %" PRIu64
                      " the time %" PRIu64,
                      da->complete, da->time_ms, claim->height, claim->as_of_ms);
    return is_its_block && c->has_state ? IS_TRUE : CANNOT_TELL;
}

static int on_answer(void *self, struct run *run, struct dsdn_error *error)
{
    struct checking *c = self;
    const struct dsdn_error log = run->verdict.log;
    c->finding = is_proven(c, run) ? decide(c, run->input.da) : CANNOT_TELL;
    if (c->finding != CANNOT_TELL) return DSDN_OK;
    if (log.code) return fail_as(log.code, &log, error);
    return dsdn_fail(error, DSDN_E_INCOMPLETE, "no proofs of Celestia show the log up to block %" PRIu64,
                     c->claim->height);
}

static void forget(struct checking *c)
{
    json_decref(c->signed_part);
    json_decref(c->true_part);
    *c = (struct checking){.claim = c->claim};
}

/* Without --genesis, the answer itself says which ledger is meant. */
static int audit_up_to(struct checking *c, const struct audit_options *o, const char *to,
                       struct dsdn_error *error)
{
    const struct run_hooks hooks = {.self = c, .opened = on_opened, .batch = on_batch, .answer = on_answer};
    struct audit_options verifying = *o;
    char genesis[65];
    forget(c);
    verifying.verify = true;
    verifying.arguments = (struct audit_list){{o->arguments.items[1]}, 1};
    verifying.to = to;
    if (!o->genesis) verifying.genesis = hex_words(c->claim->genesis, genesis);
    return replay_hooked(&verifying, &hooks, error);
}

static int check(struct checking *c, const struct audit_options *o, struct dsdn_error *error)
{
    struct dsdn_error why = DSDN_ERROR_INIT, again = DSDN_ERROR_INIT;
    char to[32];
    (void)snprintf(to, sizeof to, "height:%" PRIu64, c->claim->height);
    const int rc = audit_up_to(c, o, to, &why);
    if (rc == DSDN_E_INCOMPLETE && audit_up_to(c, o, nullptr, &again) == DSDN_E_INTERRUPTED)
        return fail_as(again.code, &again, error);
    if (c->finding != CANNOT_TELL) return DSDN_OK;
    if (!is_false_or_damaged(rc) && rc != DSDN_E_INCOMPLETE) return fail_as(rc, &why, error);
    return dsdn_fail(error, DSDN_E_INCOMPLETE,
                     "cannot tell, because the audit up to block %" PRIu64 " %s: %.260s%s", c->claim->height,
                     rc == DSDN_E_INCOMPLETE ? "is incomplete" : "has failed", why.message,
                     rc == DSDN_E_INCOMPLETE ? "; if the answer is new, try again in a minute" : "");
}

/* ---- telling ---- */

static void put_part(struct dsdn_text *t, const char *label, const json_t *part)
{
    char *text = part ? json_dumps(part, JSON_ENCODE_ANY | JSON_COMPACT | JSON_ENSURE_ASCII) : nullptr;
    if (text) text[dsdn_shown(text, strlen(text))] = 0;
    dsdn_text_format(t, "%-10s%.*s%s\n", label, SHOWN_MAX, text ? text : "nothing",
                     text && strlen(text) > SHOWN_MAX ? "..." : "");
    free(text);
}

static void put_claim(struct dsdn_text *t, const struct answer_evidence *claim)
{
    dsdn_text_format(t, "ledger    %s\nquestion  %.*s\n", HEX(claim->genesis), SHOWN_MAX, claim->question);
    dsdn_text_format(t, "state     after batch %" PRIu64 ", the newest at block %" PRIu64 " of %s\n",
                     claim->next - 1, claim->height,
                     verdict_date(claim->as_of_ms, (char[VERDICT_DATE_CAP]){}));
}

static int tell(struct checking *c, FILE *out, struct dsdn_error *error)
{
    const struct answer_evidence *claim = c->claim;
    struct dsdn_text t;
    c->reason[dsdn_shown(c->reason, strlen(c->reason))] = 0;
    dsdn_text_init(&t, ANSWER_MAX, 0);
    dsdn_text_format(&t, "signer    %s\n", HEX(claim->signer));
    if (!claim->flaw) put_claim(&t, claim);
    if (c->signed_part || c->true_part) {
        put_part(&t, "signed", c->signed_part);
        put_part(&t, "true", c->true_part);
    }
    if (c->finding == IS_TRUE)
        dsdn_text_format(&t, "verdict: the answer is true\n");
    else
        dsdn_text_format(&t, "verdict: the answer is FALSE: %s\n", c->reason);
    int rc = dsdn_text_status(&t, error);
    if (!rc && (fwrite(t.bytes, 1, t.len, out) != t.len || fflush(out) != 0))
        rc = dsdn_fail(error, DSDN_E_IO, "cannot write the verdict");
    dsdn_text_free(&t);
    if (rc || c->finding == IS_TRUE) return rc;
    return dsdn_fail(error, DSDN_E_PROOF, "the key %s has signed a false answer: %s", HEX(claim->signer),
                     c->reason);
}

int audit_answer(const struct audit_options *options, struct dsdn_error *error)
{
    struct answer_evidence claim;
    struct checking c = {.claim = &claim};
    int rc = answer_evidence_load(&claim, options->arguments.items[0], error);
    if (!rc && claim.flaw)
        c.finding = refute(&c, "%s", claim.flaw);
    else if (!rc)
        rc = check(&c, options, error);
    if (!rc) rc = tell(&c, options->out, error);
    forget(&c);
    answer_evidence_free(&claim);
    return rc;
}
