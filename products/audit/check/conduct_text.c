#include "products/audit/check/conduct_text.h"

#include "products/audit/decide/words.h"
#include "products/audit/tell/members.h"
#include "log/text/plural.h"
#include "log/typed.h"

#include <stdio.h>
#include <stdlib.h>

enum { LISTED_MAX = 10000, LINES_MAX = 10 };

typedef void case_writer(struct dsdn_text *t, const struct misconduct *m, const struct known *known);

static bool leads_incident(const struct misconduct *m)
{
    return dsdn_equal32(m->id, m->incident);
}

/* Of each gravity, the cases that stand for an incident come first, and `all` adds the others.  Returns how
 * many it wrote. */
static size_t list_cases(struct dsdn_text *t, const struct conduct *conduct, const struct known *known,
                         bool all, case_writer *write_case)
{
    const size_t most = all ? LISTED_MAX : LINES_MAX;
    size_t cnt = 0;
    for (int gravity = GRAVITY_DECISIVE; gravity >= GRAVITY_KNOWN; gravity--)
        for (int round = 0; round < (all ? 2 : 1); round++)
            for (size_t i = 0; cnt < most && i < conduct->cnt; i++) {
                const struct misconduct *m = &conduct->list[i];
                if ((int)misconduct_gravity(m, known) != gravity || leads_incident(m) != (round == 0))
                    continue;
                write_case(t, m, known);
                cnt++;
            }
    return cnt;
}

static void write_evidence(struct dsdn_text *t, const struct misconduct *m)
{
    dsdn_text_key(t, "evidence");
    dsdn_text_open(t, '{');
    if (m->kind == MISCONDUCT_WRONG_ROOT) {
        if (m->seen_at) dsdn_text_member_u64(t, "batch", m->seen_at);
        dsdn_text_member_hex(t, "claimed", m->evidence.root.claimed, 32);
        dsdn_text_member_hex(t, "computed", m->evidence.root.computed, 32);
    } else if (m->kind == MISCONDUCT_BREACH) {
        dsdn_text_member_u64(t, "batch", m->seen_at);
        dsdn_text_member_string(t, "invariant", m->evidence.breach.invariant);
        dsdn_text_member_string(t, "detail", m->evidence.breach.detail);
        if (m->evidence.breach.count) dsdn_text_member_u64(t, "unexplained", m->evidence.breach.count);
    } else if (m->kind == MISCONDUCT_BROKEN_PRECONFIRMATION) {
        dsdn_text_member_hex(t, "header", m->evidence.broken.header, DSDN_BATCH_FIXED_LEN);
        dsdn_text_key(t, "preconfirmation");
        dsdn_preconfirmation_write(t, m->evidence.broken.promise);
    } else {
        dsdn_text_member_u64(t, "height", m->seen_at);
        dsdn_text_key(t, "headers");
        dsdn_text_open(t, '[');
        dsdn_text_hex(t, m->evidence.headers[0], DSDN_BATCH_FIXED_LEN);
        if (m->kind != MISCONDUCT_INVALID_BATCH)
            dsdn_text_hex(t, m->evidence.headers[1], DSDN_BATCH_FIXED_LEN);
        dsdn_text_close(t, ']');
    }
    dsdn_text_close(t, '}');
}

void misconduct_write(struct dsdn_text *t, const struct misconduct *m, const struct known *known)
{
    dsdn_text_open(t, '{');
    dsdn_text_member_hex(t, "id", m->id, 32);
    dsdn_text_member_string(t, "kind", misconduct_kind_name(m->kind));
    dsdn_text_member_u64(t, "seq", m->sequence);
    if (member_key(t, "signer", !dsdn_zero32(m->signer))) dsdn_text_hex(t, m->signer, 32);
    dsdn_text_member_string(t, "code", dsdn_error_name(m->code));
    dsdn_text_member_string(t, "message", m->message);
    member_bool(t, "decisive", m->decisive);
    member_bool(t, "known", misconduct_is_known(m, known));
    if (misconduct_is_pair(m)) dsdn_text_member_hex(t, "incident", m->incident, 32);
    write_evidence(t, m);
    dsdn_text_close(t, '}');
}

void conduct_member(struct dsdn_text *t, const struct conduct *conduct, const struct known *known)
{
    dsdn_text_key(t, "misconduct");
    dsdn_text_open(t, '{');
    dsdn_text_member_u64(t, "total", conduct->cnt);
    dsdn_text_member_u64(t, "known", conduct_known_cnt(conduct, known));
    dsdn_text_key(t, "cases");
    dsdn_text_open(t, '[');
    list_cases(t, conduct, known, true, misconduct_write);
    dsdn_text_close(t, ']');
    dsdn_text_close(t, '}');
}

static void write_lines(struct dsdn_text *t, const struct misconduct *m, const struct known *known)
{
    dsdn_text_format(t, "%-13s ", "misconduct:");
    if (m->kind == MISCONDUCT_WRONG_ROOT) {
        if (m->seen_at) /* a sample may know the claim only from a checkpoint */
            dsdn_text_format(t, "in batch %llu: ", (unsigned long long)m->seen_at);
        dsdn_text_format(t, "%s\n", m->message);
    } else if (m->kind == MISCONDUCT_BREACH) {
        dsdn_text_format(t, "%s\n", m->message);
    } else {
        dsdn_text_format(t, "%s at batch %llu, by %s: %s\n", dsdn_error_name(m->code),
                         (unsigned long long)m->sequence,
                         dsdn_zero32(m->signer) ? "the quorum" : HEX(m->signer), m->message);
    }
    if (m->decisive) return;
    if (m->incident_cnt > 1 && leads_incident(m))
        dsdn_text_format(t, "%14sthe newest of %zu cases in one incident; its ID stands for all of them\n",
                         "", m->incident_cnt);
    dsdn_text_format(t, "%14sID %s (%s)\n", "", HEX(m->id),
                     misconduct_is_known(m, known) ? "acknowledged"
                                                   : "to acknowledge it, list it in --known FILE");
}

void conduct_lines(struct dsdn_text *t, const struct conduct *conduct, const struct known *known,
                   bool verbose)
{
    const size_t listed = list_cases(t, conduct, known, verbose, write_lines);
    if (conduct->cnt > listed)
        dsdn_text_format(t, "%-13s %s%s\n",
                         "misconduct:", COUNTED(conduct->cnt - listed, "more case", "more cases"),
                         verbose ? "" : "; -v lists them");
}
