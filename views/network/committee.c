#include "views/network/committee.h"

#include "roles/chain/queries.h"
#include "roles/committee/epoch.h"
#include "roles/committee/queries.h"
#include "roles/registry/queries.h"
#include "views/tokens.h"

enum status { ACTIVE, OFFLINE, ROTATING, UNKNOWN };

struct member {
    const struct dsdn_sys_row_committee_member *seat;
    uint64_t stake; /* the validator's own, which a fault of the member costs */
    enum status status;
};

/* Goes through the seats of the sequencer's epoch and, during a hand-off, those of the other one.  The older epoch comes first. */
struct members {
    const struct dsdn_state *s;
    struct dsdn_epoch_status now;
    struct committee_presence presence;
    uint64_t epoch;
    uint16_t position;
};

static struct members members_begin(const struct dsdn_state *s, uint64_t time_ms, struct committee_presence presence)
{
    struct dsdn_epoch_status now = dsdn_epoch_status(s, time_ms);
    return (struct members){s, now, presence, now.other_epoch < now.epoch ? now.other_epoch : now.epoch, 0};
}

static enum status status_of(const struct members *m, const uint8_t key[32])
{
    if (m->presence.is_offline && m->presence.is_offline(m->presence.self, key)) return OFFLINE;
    if (m->now.phase == DSDN_EPOCH_HANDOFF) return ROTATING;
    return m->presence.is_offline ? ACTIVE : UNKNOWN;
}

static bool members_next(struct members *m, struct member *out)
{
    for (; m->epoch == m->now.epoch || m->epoch == m->now.other_epoch; m->epoch++, m->position = 0) {
        uint8_t key[10] = {[8] = (uint8_t)(m->position >> 8), [9] = (uint8_t)m->position};
        dsdn_store64_be(key, m->epoch);
        uint32_t row = dsdn_sys_committee_member_find(m->s, key);
        if (row == DSDN_NO_ROW) continue;
        m->position++;
        out->seat = dsdn_sys_committee_member_at(m->s, row);
        out->stake = dsdn_stake_of(m->s, out->seat->validator_id, out->seat->validator_id, DSDN_NODE_ROLE_VALIDATOR);
        out->status = status_of(m, out->seat->coordinator_id);
        return true;
    }
    return false;
}

static struct dsdn_committee_key sequencer_key(const struct dsdn_state *s, uint64_t time_ms)
{
    struct dsdn_committee_key key;
    (void)dsdn_committee_signs(s, dsdn_head(s)->authority_epoch, time_ms, &key);
    return key;
}

void committee_view_write(struct dsdn_text *t, const struct dsdn_state *s, uint64_t time_ms, struct committee_presence presence)
{
    static const char *const phases[] = {
        [DSDN_EPOCH_RUNNING] = "running", [DSDN_EPOCH_ENDED] = "ended", [DSDN_EPOCH_FORMING] = "forming", [DSDN_EPOCH_HANDOFF] = "handoff"};
    static const char *const statuses[] = {[ACTIVE] = "active", [OFFLINE] = "offline", [ROTATING] = "rotating", [UNKNOWN] = "unknown"};
    struct members all = members_begin(s, time_ms, presence);
    struct dsdn_committee_key key = sequencer_key(s, time_ms);
    dsdn_text_member_hex(t, "genesis", dsdn_head(s)->genesis, 32);
    dsdn_text_member_decimal(t, "epoch", all.now.epoch);
    dsdn_text_member_string(t, "phase", phases[all.now.phase]);
    dsdn_text_member_hex(t, "key", key.group, 32);
    dsdn_text_member_u64(t, "threshold", key.threshold);
    dsdn_text_key(t, "observed");
    dsdn_text_bool(t, presence.is_offline != NULL);
    if (all.now.end_ms) {
        dsdn_text_member_decimal(t, "ends_ms", all.now.end_ms);
        dsdn_text_member_decimal(t, "remaining_ms", all.now.remaining_ms);
    }
    dsdn_text_key(t, "members");
    dsdn_text_open(t, '[');
    for (struct member m; members_next(&all, &m);) {
        dsdn_text_open(t, '{');
        dsdn_text_member_decimal(t, "epoch", all.epoch);
        dsdn_text_member_u64(t, "id", m.seat->share_index);
        dsdn_text_member_hex(t, "key", m.seat->coordinator_id, 32);
        dsdn_text_member_hex(t, "validator", m.seat->validator_id, 32);
        dsdn_text_member_decimal(t, "stake", m.stake);
        dsdn_text_member_string(t, "status", statuses[m.status]);
        dsdn_text_close(t, '}');
    }
    dsdn_text_close(t, ']');
}

static void print_epoch(const struct report *r, const struct dsdn_epoch_status *now)
{
    struct dsdn_committee_key key = sequencer_key(r->state, r->now_ms);
    char hex[65], left[REPORT_DURATION_LEN];
    dsdn_hex_encode(key.group, 32, hex);
    if (key.seats)
        report_line(r, TR(r, "epoch %llu: %u of %u members must sign"), (unsigned long long)now->epoch, key.threshold, key.seats);
    else
        report_line(r, TR(r, "epoch %llu: the sequencer is the single coordinator %s"), (unsigned long long)now->epoch, hex);
    if (now->phase == DSDN_EPOCH_HANDOFF)
        report_line(r, TR(r, "hand-off: the committee of epoch %llu may sign receipts too"), (unsigned long long)now->other_epoch);
    else if (now->phase == DSDN_EPOCH_FORMING)
        report_line(r, "%s", TR(r, "the next committee is being formed"));
    else if (now->phase == DSDN_EPOCH_ENDED)
        report_line(r, "%s", TR(r, "the epoch is over, and no new committee has been selected yet"));
    else if (now->end_ms)
        report_line(r, TR(r, "the epoch ends in %s"), report_duration(r->words, now->remaining_ms, left));
}

void report_committee(const struct report *r, struct committee_presence presence)
{
    const char *const statuses[] = {
        [ACTIVE] = TR(r, "active"), [OFFLINE] = TR(r, "offline"), [ROTATING] = TR(r, "rotating"), [UNKNOWN] = TR(r, "unknown")};
    struct members all = members_begin(r->state, r->now_ms, presence);
    struct member m;
    committee_view_write(r->json, r->state, r->now_ms, presence);
    print_epoch(r, &all.now);
    for (bool first = true; members_next(&all, &m); first = false) {
        char key[65], validator[65], tokens[CLI_TOKENS_LEN];
        dsdn_hex_encode(m.seat->coordinator_id, 32, key);
        dsdn_hex_encode(m.seat->validator_id, 32, validator);
        if (first) report_line(r, "%s", TR(r, "EPOCH  ID   MEMBER            VALIDATOR                      STAKE  STATUS"));
        report_line(r, "%-5llu  %-3u  %.16s  %.16s  %18s  %s", (unsigned long long)all.epoch, m.seat->share_index, key, validator,
                    cli_tokens_text(m.stake, tokens), statuses[m.status]);
    }
}
