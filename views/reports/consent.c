#include "views/reports/consent.h"

#include "views/reports/report.h"

#include <stdio.h>

/* A notice is a promise, so it is not rounded. */
static void write_notice(uint32_t seconds, char *out, size_t cap)
{
    static const struct {
        uint32_t seconds;
        const char *name;
    } units[] = {{86400, "day"}, {3600, "hour"}, {60, "minute"}, {1, "second"}};
    size_t i = 0;
    while (seconds % units[i].seconds) i++;
    const uint32_t cnt = seconds / units[i].seconds;
    (void)snprintf(out, cap, "a notice of %u %s%s", cnt, units[i].name, cnt == 1 ? "" : "s");
}

const char *consent_terms_text(const struct dsdn_approvers *a, char out[CONSENT_TEXT_LEN])
{
    char notice[48] = "no notice";
    if (a->notice_s) write_notice(a->notice_s, notice, sizeof notice);
    if (a->cnt == 1)
        (void)snprintf(out, CONSENT_TEXT_LEN, "the approval of the only approver, and %s", notice);
    else
        (void)snprintf(out, CONSENT_TEXT_LEN, "the approval of %u of %u approvers, and %s", a->threshold,
                       a->cnt, notice);
    return out;
}

const char *consent_text(const struct dsdn_consent *c, char out[CONSENT_TEXT_LEN])
{
    char date[REPORT_DATE_LEN];
    if (c->stage == DSDN_CONSENT_LACKS_APPROVALS)
        (void)snprintf(out, CONSENT_TEXT_LEN, "not approved yet, with %u of %u approvals", c->approval_cnt,
                       c->threshold);
    else if (c->stage == DSDN_CONSENT_IN_NOTICE)
        (void)snprintf(
            out, CONSENT_TEXT_LEN,
            "approved, but the notice runs until %s, unless all approvers waive it (%u of %u have)",
            report_date(nullptr, c->notice_end_ms, date), c->waiver_cnt, c->approver_cnt);
    else
        (void)snprintf(out, CONSENT_TEXT_LEN, "approved, and no notice is left");
    return out;
}

const char *consent_stage_name(enum dsdn_consent_stage stage)
{
    if (stage == DSDN_CONSENT_LACKS_APPROVALS) return "NOT_APPROVED";
    return stage == DSDN_CONSENT_IN_NOTICE ? "IN_NOTICE" : "APPROVED";
}

/* ---- JSON ---- */

struct approvals {
    struct dsdn_approval of[DSDN_APPROVERS_MAX];
    bool is_unlisted[DSDN_APPROVERS_MAX];
};

static void write_number_or_null(struct dsdn_text *t, const char *key, uint64_t number)
{
    dsdn_text_key(t, key);
    if (number)
        dsdn_text_u64(t, number);
    else
        dsdn_text_null(t);
}

static void write_proposal(struct dsdn_text *t, const struct dsdn_state *s, const struct dsdn_approvers *a,
                           struct approvals *all, uint32_t first)
{
    const struct dsdn_proposal *p = &all->of[first].proposal;
    const struct dsdn_consent consent = dsdn_consent_to(s, p, nullptr);
    dsdn_text_open(t, '{');
    write_number_or_null(t, "rules", p->rules);
    dsdn_text_member_hex(t, "hash", p->hash, 32);
    dsdn_text_member_string(t, "state", consent_stage_name(consent.stage));
    dsdn_text_key(t, "approved_by");
    dsdn_text_open(t, '[');
    for (uint32_t i = first; i < a->cnt; i++) {
        const struct dsdn_proposal *other = &all->of[i].proposal;
        if (!all->is_unlisted[i] || other->rules != p->rules || !dsdn_equal32(other->hash, p->hash)) continue;
        all->is_unlisted[i] = false;
        dsdn_text_hex(t, a->keys[i], 32);
    }
    dsdn_text_close(t, ']');
    dsdn_text_member_u64(t, "waivers", consent.waiver_cnt);
    write_number_or_null(t, "notice_end_ms", consent.notice_end_ms);
    dsdn_text_close(t, '}');
}

void consent_write_approvers(struct dsdn_text *t, const struct dsdn_state *s)
{
    struct dsdn_approvers a;
    struct approvals all;
    if (!dsdn_approvers_present(s, &a)) {
        dsdn_text_null(t);
        return;
    }
    dsdn_text_open(t, '{');
    dsdn_text_key(t, "keys");
    dsdn_text_open(t, '[');
    for (uint32_t i = 0; i < a.cnt; i++) dsdn_text_hex(t, a.keys[i], 32);
    dsdn_text_close(t, ']');
    dsdn_text_member_u64(t, "threshold", a.threshold);
    dsdn_text_member_u64(t, "notice_s", a.notice_s);
    dsdn_text_key(t, "proposals");
    dsdn_text_open(t, '[');
    for (enum dsdn_proposal_kind kind = 0; kind < DSDN_PROPOSAL_KINDS; kind++) {
        for (uint32_t i = 0; i < a.cnt; i++) all.is_unlisted[i] = dsdn_approval_of(s, i, kind, &all.of[i]);
        for (uint32_t i = 0; i < a.cnt; i++)
            if (all.is_unlisted[i]) write_proposal(t, s, &a, &all, i);
    }
    dsdn_text_close(t, ']');
    dsdn_text_close(t, '}');
}
