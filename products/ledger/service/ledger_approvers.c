#include "products/ledger/service/ledger_approvers.h"

#include "products/ledger/service/ledger.h"
#include "sinks/publish/approver_options.h"
#include "statemachine/rules.h"
#include "views/reports/consent.h"

static const struct approver_options *options_of(const struct ledger *l)
{
    static const struct approver_options defaults;
    return l->seq.options->approvers ? l->seq.options->approvers : &defaults;
}

/* The option may stay in a unit file, but must not seem to replace the approvers. */
static int check_adopted(const struct ledger *l, const struct dsdn_state *s, struct dsdn_error *error)
{
    struct dsdn_approver_set first;
    uint8_t asked[32], has[32];
    struct approver_options o = *options_of(l);
    (void)dsdn_approver_set_find(s, 1, &first); /* there are some */
    if (!o.named.cnt) {
        o.named.cnt = first.approvers.cnt;
        memcpy(o.named.keys, first.approvers.keys, sizeof o.named.keys);
    }
    if (!o.named.threshold) o.named.threshold = first.approvers.threshold;
    const struct dsdn_approvers named = approver_options_named(&o, first.approvers.notice_s);
    dsdn_approvers_hash(&named, asked);
    dsdn_approvers_hash(&first.approvers, has);
    if (dsdn_equal32(asked, has)) return DSDN_OK;
    return dsdn_fail(
        error, DSDN_E_USAGE,
        "--adopt-approvers: the ledger has approvers already, and only they can name others, with "
        "`dsdn approve --approver KEY`");
}

static int choose(struct ledger *l, const struct dsdn_state *s, struct dsdn_error *error)
{
    const struct coordinator_options *o = l->seq.options;
    const struct approver_candidates from = {l->seq.genesis.event.founder_keys, l->seq.key.public_key,
                                             o->standby ? o->standby : dsdn_head(s)->next_authority, o->key};
    struct dsdn_approvers chosen;
    char key_file[PATH_MAX];
    if (!dsdn_rules_recorded(l->seq.catalogue, s) && !ledger_upgrade_wanted(l, s))
        return dsdn_fail(
            error, DSDN_E_USAGE,
            "--adopt-approvers needs a ledger that records its rules; raise the module's .version, "
            "and add --upgrade");
    const int rc = approver_options_choose(options_of(l), &from, &chosen, key_file, error);
    if (rc) return rc;
    if (*key_file) dsdn_line(l->seq.lines, DSDN_WARN, "approvers", APPROVER_KEY_ADVICE, key_file);
    l->approvers.to_adopt = chosen;
    return DSDN_OK;
}

static int check_options(struct ledger *l, const struct dsdn_state *s, struct dsdn_error *error)
{
    const struct coordinator_options *o = l->seq.options;
    if (o->standby && dsdn_is_approver(s, o->standby))
        return dsdn_fail(error, DSDN_E_USAGE,
                         "--standby names one of the ledger's approvers, who can never be its standby; name "
                         "another key");
    if (!o->adopt_approvers) return DSDN_OK;
    return dsdn_approver_set_cnt(s) ? check_adopted(l, s, error) : choose(l, s, error);
}

static void tell_approvers(struct ledger *l, const struct dsdn_state *s)
{
    struct dsdn_approvers a;
    char terms[CONSENT_TEXT_LEN];
    if (l->approvers.is_running && l->approvers.told_set == dsdn_approver_set_cnt(s)) return;
    l->approvers.told_set = dsdn_approver_set_cnt(s);
    if (dsdn_approvers_present(s, &a))
        dsdn_line(l->seq.lines, DSDN_INFO, "approvers", "new rules need %s", consent_terms_text(&a, terms));
    else if (!l->seq.options->adopt_approvers && dsdn_is_ledger(l->seq.catalogue))
        dsdn_line(l->seq.lines, DSDN_INFO, "approvers",
                  "the sequencer's key alone can change this ledger's rules; --adopt-approvers ends that");
}

int ledger_approvers_turn(struct ledger *l, struct dsdn_error *error)
{
    struct ledger_approvers *a = &l->approvers;
    struct dsdn_error why = DSDN_ERROR_INIT;
    if (!l->seq.host.has_state || (!a->is_running && follower_behind(&l->seq.host.follower))) return DSDN_OK;
    const struct dsdn_state *s = host_state(&l->seq.host);
    if (!a->has_checked && ledger_keys_may_sign(l)) {
        a->has_checked = true;
        const int rc = check_options(l, s, &why);
        if (rc && !a->is_running) return *error = why, rc;
        if (rc) dsdn_line(l->seq.lines, DSDN_WARN, "approvers", "%s", why.message);
    }
    tell_approvers(l, s);
    a->is_running = true;
    return DSDN_OK;
}

static bool ends_notice(const struct ledger *l, const struct dsdn_state *s,
                        const struct dsdn_proposal *proposal)
{
    const struct dsdn_consent consent = dsdn_consent_to(s, proposal, nullptr);
    return consent.stage == DSDN_CONSENT_IN_NOTICE && dsdn_head(s)->origin_time < consent.notice_end_ms &&
           consent.notice_end_ms <= l->seq.host.log.newest.time_ms;
}

bool ledger_approvers_end_notice(const struct ledger *l, const struct dsdn_state *s)
{
    struct dsdn_approvers a;
    struct dsdn_approval approval;
    if (!dsdn_approvers_present(s, &a)) return false;
    for (enum dsdn_proposal_kind kind = 0; kind < DSDN_PROPOSAL_KINDS; kind++)
        for (uint32_t i = 0; i < a.cnt; i++)
            if (dsdn_approval_of(s, i, kind, &approval) && ends_notice(l, s, &approval.proposal)) return true;
    return false;
}

bool ledger_approvers_due(const struct ledger *l, const struct dsdn_state *s)
{
    const struct dsdn_approvers *a = &l->approvers.to_adopt;
    return a->cnt && !dsdn_approver_set_cnt(s) && dsdn_rules_recorded(l->seq.catalogue, s) &&
           !dsdn_approvers_check(a, dsdn_head(s)->authority, dsdn_head(s)->next_authority, nullptr);
}

size_t ledger_approvers_room(const struct ledger *l, const struct dsdn_state *s)
{
    return ledger_approvers_due(l, s) ? 32 * (size_t)l->approvers.to_adopt.cnt : 0;
}

int ledger_approvers_add(const struct ledger *l, struct dsdn_batch_builder *builder, struct dsdn_error *error)
{
    struct dsdn_approver_event e;
    dsdn_encode_adoption(&l->approvers.to_adopt, &e);
    int rc = dsdn_batch_builder_begin(builder, DSDN_BUNDLE_AUTHORITY, nullptr, 0, 0, error);
    if (!rc) rc = dsdn_batch_builder_event(builder, e.type, 1, e.payload, e.len, error);
    return rc ? rc : dsdn_batch_builder_end(builder, nullptr, nullptr, error);
}
