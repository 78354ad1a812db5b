/* committee_tell.c: which members are here, and what the group has signed. */
#include "products/network/coordinator/committee_private.h"
#include "sinks/committee/stand.h"
#include "views/network/committee.h"
#include "views/words/operators.h"

#define TAKEOVER_ADVICE "use `dsdn-validator takeover` (docs/reference/key-replacement.md)"

static const struct dsdn_state *state_of(const struct committee *m)
{
    return dsdn_engine_state(dsdn_follow_engine(m->c->seq.follow));
}

/* The committee that is the authority; false: it is one key. */
static bool authority(const struct committee *m, struct dsdn_members *members)
{
    return dsdn_members_of(state_of(m), dsdn_head(state_of(m))->authority_epoch, members);
}

/* Do members take bundles of this coordinator? */
static bool takes_part(const struct committee *m)
{
    const uint8_t *first = m->c->seq.genesis.event.coordinator;
    return (first && dsdn_equal32(first, m->key.public_key)) ||
           dsdn_members_take_part(state_of(m), m->key.public_key);
}

bool committee_forwards(const struct committee *m)
{
    struct dsdn_members members;
    return m && authority(m, &members) && takes_part(m);
}

static bool reports_refusal(const struct committee *m, struct health *h)
{
    char remedy[OPERATOR_REMEDY_LEN];
    if (!dsdn_applicant_is_unlisted(state_of(m), m->key.public_key)) return false;
    health_because(h, "NOT_REGISTERED", "keep it running: it registers itself once it is listed",
                   "the log refuses this host's registration, because it is not a listed operator; %s",
                   operator_remedy(state_of(m), m->key.public_key, remedy));
    return true;
}

void committee_health(const struct committee *m, struct health *h)
{
    struct dsdn_members members;
    if (!m || h->code) return;
    if (!authority(m, &members) || !takes_part(m)) {
        if (reports_refusal(m, h)) return;
        health_because(
            h, "NO_SEAT",
            "use the --key and --share of a current member, or stake with this key and wait to be selected",
            "this coordinator is neither a member of the committee nor a candidate");
        return;
    }
    if (m->lacks_share) {
        health_because(h, "NO_SEAT", "check --share; with rotation, wait for the next ceremony. If the log has stopped, " TAKEOVER_ADVICE,
                       "this member has no share of the committee's key");
        return;
    }
    uint32_t cnt = committee_present(m, &members),
             needed = dsdn_stand_needed(&members, dsdn_head(state_of(m))->sequence);
    const char *advice = dsdn_head(state_of(m))->sequence
                             ? "start the missing members, or check the network between the members. If their disks are lost, " TAKEOVER_ADVICE
                             : "start the missing members. If one is lost, repeat `ceremony` and `init` in new directories: the log is still empty";
    if (cnt < needed)
        health_because(h, "MEMBERS_AWAY", advice, "%u of %u members are reachable, and the %s batch needs %u", cnt, members.cnt,
                       needed > members.threshold ? "first" : "next", needed);
    else
        (void)reports_refusal(m, h);
}

static void put_members(const struct committee *m, const struct dsdn_members *members, struct dsdn_text *t)
{
    uint64_t now = clock_ticks();
    dsdn_text_key(t, "members");
    dsdn_text_open(t, '[');
    for (uint32_t i = 0; i < members->cnt; i++) {
        const struct dsdn_member *member = &members->list[i];
        char buffer[ROSTER_ADDRESS + 1];
        const char *address = committee_address(m, member->key, buffer);
        dsdn_text_open(t, '{');
        dsdn_text_member_u64(t, "id", member->id);
        dsdn_text_member_hex(t, "key", member->key, 32);
        dsdn_text_member_string(t, "address", address ? address : "");
        dsdn_text_key(t, "present");
        dsdn_text_bool(t, committee_is_present(m, member->key));
        dsdn_text_key(t, "signs"); /* as asked last */
        dsdn_text_bool(t, !dsdn_lead_shuns(dsdn_seats_lead(m->seats), member->key, now));
        dsdn_text_close(t, '}');
    }
    dsdn_text_close(t, ']');
}

void committee_status(const struct committee *m, struct dsdn_text *t)
{
    struct dsdn_members members = {.cnt = 0};
    if (!m) return;
    struct dsdn_seats_view here = dsdn_seats_view(m->seats);
    if (!authority(m, &members) && here.members) members = *here.members;
    bool sits = here.members && here.members->epoch == members.epoch;
    dsdn_text_key(t, "committee");
    dsdn_text_open(t, '{');
    dsdn_text_member_u64(t, "epoch", members.epoch);
    dsdn_text_member_u64(t, "threshold", members.threshold);
    dsdn_text_member_u64(t, "present", committee_present(m, &members));
    dsdn_text_member_u64(t, "member", sits ? here.members->list[here.place].id : 0);
    dsdn_text_member_u64(t, "view", here.turn.view);
    dsdn_text_member_u64(t, "leader", sits ? here.members->list[here.turn.leader].id : 0);
    dsdn_text_member_u64(t, "signatures", m->signatures);
    dsdn_text_member_u64(t, "receipts", m->receipts);
    dsdn_text_member_u64(t, "failures", m->failures);
    dsdn_text_member_u64(t, "sign_ms", m->sign_ms);
    put_members(m, &members, t);
    dsdn_text_close(t, '}');
}

static bool is_offline(const void *m, const uint8_t key[32])
{
    return !committee_is_present(m, key);
}

void committee_serve(void *self, struct dsdn_request *r)
{
    const struct coordinator *c = self;
    const struct committee *m = coordinator_members(c);
    const struct dsdn_state *s = host_state(&c->seq.host);
    uint64_t log_ms = dsdn_head(s)->time_ms, now_ms = clock_time();
    struct dsdn_text t;
    dsdn_text_init(&t, 1 << 18, 0);
    dsdn_text_open(&t, '{');
    /* Members do not answer a coordinator that takes no part, so their silence would mean nothing. */
    committee_view_write(&t, s, now_ms > log_ms ? now_ms : log_ms, (struct committee_presence){committee_forwards(m) ? is_offline : NULL, m});
    dsdn_text_close(&t, '}');
    dsdn_text_line(&t);
    dsdn_answer_text(r, 200, "application/json", &t);
}

void committee_metrics(const struct committee *m, struct dsdn_text *t)
{
    struct dsdn_members members = {.cnt = 0};
    if (!m) return;
    (void)authority(m, &members);
    const struct {
        const char *name, *kind, *suffix, *help;
        uint64_t value;
    } all[] = {
        {"members_present", "gauge", "", "committee members that are reachable",
         committee_present(m, &members)},
        {"members_seats", "gauge", "", "members of the committee", members.cnt},
        {"members_needed", "gauge", "", "members that must sign a batch", members.threshold},
        {"group_signatures", "counter", "_total", "batches that the committee signed for this member",
         m->signatures},
        {"group_receipts", "counter", "_total", "receipts that the committee signed for this member",
         m->receipts},
        {"group_failures", "counter", "_total", "turns of this member that ended without a signature", m->failures},
        {"member_lies", "counter", "_total", "invalid partial signatures from other members", m->lies}};
    for (size_t i = 0; i < sizeof all / sizeof *all; i++)
        dsdn_text_format(t, "# TYPE dsdn_%s %s\n# HELP dsdn_%s %s\ndsdn_%s%s %llu\n", all[i].name,
                         all[i].kind, all[i].name, all[i].help, all[i].name, all[i].suffix,
                         (unsigned long long)all[i].value);
    if (!committee_forwards(m)) return;
    dsdn_text_format(t, "# TYPE dsdn_members_spare gauge\n"
                        "# HELP dsdn_members_spare reachable members beyond those that must sign; at 0, one more loss stops the log\n"
                        "dsdn_members_spare %d\n",
                     (int)committee_present(m, &members) - members.threshold);
}
