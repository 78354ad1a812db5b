#include "products/network/validator/private.h"

enum {
    LOOK_MS = 5000,
    STEADY_MS = 120000, /* longer than a restart */
    SKEW_MS = 40000,    /* others may notice a change so much later */
    TURN_MS = 30000
};

/* The periods shrink on a network whose epochs take less than a minute. */
static uint64_t scaled(const struct validator *p, uint64_t ms)
{
    enum { FULL_MS = 60000, LEAST_MS = 6000 };
    uint64_t epoch_ms = (uint64_t)DSDN_SETTING(host_state(p->host), validator_epoch_ms);
    return epoch_ms >= FULL_MS ? ms : ms * (epoch_ms > LEAST_MS ? epoch_ms : LEAST_MS) / FULL_MS;
}

bool validator_read_quorum_set(void *options, const char *text)
{
    static const char *const names[] = {[VALIDATOR_QUORUM_AUTO] = "auto", "follow", "fixed"};
    for (enum validator_quorum mode = VALIDATOR_QUORUM_AUTO; mode <= VALIDATOR_QUORUM_FIXED; mode++) {
        if (strcmp(text, names[mode]) != 0) continue;
        ((struct validator_options *)options)->quorum_set = mode;
        return true;
    }
    return false;
}

/* ---- what this validator wants ---- */

/* Unless told to, it leaves a set that may have been chosen on purpose. */
static bool follows(const struct validator *p)
{
    const struct dsdn_ev_genesis_declared *g = &p->host->follower.genesis.event;
    if (p->options->quorum_set != VALIDATOR_QUORUM_AUTO)
        return p->options->quorum_set == VALIDATOR_QUORUM_FOLLOW;
    bool is_selection = g->quorum_members.count && g->quorum_members.count < g->validators.count;
    return dsdn_genesis_version(g) >= DSDN_PROTOCOL(7, 0, 0) && !is_selection && !members_chosen(p->options);
}

static bool answers(void *validator, const uint8_t key[32])
{
    const struct validator *p = validator;
    return dsdn_equal32(key, p->key.public_key) ||
           dsdn_fallback_is_up(fallback_quorum(&p->host->follower.fallback), key);
}

/* The set does not change during an outage, while its members hold the only copies of batches. */
static void look(struct validator *p, uint64_t now_ms)
{
    struct succession *c = &p->succession;
    struct dsdn_succession next;
    c->look_ms = now_ms + scaled(p, LOOK_MS);
    if (dsdn_succession_plan(host_state(p->host), answers, p, &next) &&
        (follower_away(&p->host->follower) || !follows(p)))
        memset(&next, 0, sizeof next);
    if (memcmp(&next, &c->next, sizeof next) == 0) return;
    c->next = next;
    c->since_ms = now_ms;
    if (c->agreement.asking) agreement_end(&c->agreement, &p->host->follower.fallback);
    dsdn_trouble_off(&p->host->lines, &c->refused, "quorum");
}

static bool is_steady(const struct validator *p, uint64_t for_ms)
{
    const struct succession *c = &p->succession;
    return c->next.cnt && c->next.set_id == dsdn_head(host_state(p->host))->quorum_set + 1 &&
           clock_ticks() - c->since_ms >= scaled(p, for_ms) && clock_ticks() < c->look_ms + STEADY_MS;
}

bool succession_wants(const struct validator *p, const struct dsdn_list *members)
{
    const struct dsdn_succession *next = &p->succession.next;
    return is_steady(p, STEADY_MS) && members->count == next->cnt &&
           memcmp(members->items, next->members, 32 * (size_t)next->cnt) == 0;
}

/* ---- proposing it ---- */

static int ask(struct validator *p, bool entrant, struct dsdn_error *why)
{
    struct succession *c = &p->succession;
    struct fallback *f = &p->host->follower.fallback;
    const uint32_t event = dsdn_EVENT_quorum_validator_set_declared;
    struct dsdn_ev_quorum_validator_set_declared e = {
        .set_id = c->next.set_id,
        .members = {.items = c->next.members[0], .count = c->next.cnt, .len = 32 * c->next.cnt},
        .threshold_pct = DSDN_SUCCESSION_PERCENT};
    c->asks_entrant = entrant;
    c->agreement.own = p->key.public_key;
    return entrant ? agreement_sound_out(&c->agreement, f, event, &e, c->next.entrant, why)
                   : agreement_ask(&c->agreement, f, event, &e, why);
}

/* Its own address need not be among those of the others. */
static void sign_own_part(struct validator *p)
{
    struct dsdn_petition *petition = &p->succession.agreement.petition;
    struct dsdn_error why = DSDN_ERROR_INIT;
    uint8_t signature[64];
    if (!dsdn_petition_wants(petition, p->key.public_key)) return;
    const struct dsdn_view bundle = {petition->bundle.bytes, petition->bundle.len};
    if (dsdn_witness_approve(p->witness, bundle, clock_time(), signature, &why) == DSDN_ANSWER_SIGNED)
        dsdn_petition_take(petition, p->key.public_key, signature);
    else
        dsdn_petition_refused(petition, "this validator", why.message);
}

static int submit(struct validator *p, uint64_t now_ms, struct dsdn_error *why)
{
    struct succession *c = &p->succession;
    const struct dsdn_buffer *bundle = &c->agreement.petition.bundle;
    char entrant[65] = "nobody", leaver[65] = "nobody";
    int rc = c->post.submitter ? DSDN_OK : post_open_beside(&c->post, &p->host->post, why);
    if (rc) return rc;
    if (!dsdn_zero32(c->next.entrant)) dsdn_hex_encode(c->next.entrant, 32, entrant);
    if (!dsdn_zero32(c->next.leaver)) dsdn_hex_encode(c->next.leaver, 32, leaver);
    dsdn_line(&p->host->lines, DSDN_INFO, "quorum", "submitting quorum set %u: %s enters, and %s leaves",
              c->next.set_id, entrant, leaver);
    post_send(&c->post, (struct dsdn_view){bundle->bytes, bundle->len}, false, now_ms);
    agreement_end(&c->agreement, &p->host->follower.fallback);
    return DSDN_OK;
}

static int propose(struct validator *p, uint64_t now_ms, struct dsdn_error *why)
{
    struct succession *c = &p->succession;
    if (!c->agreement.asking) {
        uint64_t turn = clock_time() / scaled(p, TURN_MS);
        if (!is_steady(p, STEADY_MS + SKEW_MS) || turn == c->proposed_turn ||
            !dsdn_equal32(c->next.members[turn % c->next.cnt], p->key.public_key))
            return DSDN_OK;
        c->proposed_turn = turn;
        return ask(p, !dsdn_zero32(c->next.entrant), why);
    }
    sign_own_part(p);
    enum agreement_state state = agreement_look(&c->agreement, why);
    if (state == AGREEMENT_FAILED) return why->code;
    if (c->asks_entrant && !dsdn_petition_wants(&c->agreement.petition, c->next.entrant))
        return ask(p, false, why);
    return state == AGREEMENT_SIGNED ? submit(p, now_ms, why) : DSDN_OK;
}

void succession_turn(struct validator *p, uint64_t now_ms)
{
    struct succession *c = &p->succession;
    struct dsdn_error why = DSDN_ERROR_INIT;
    char text[400];
    if (!fallback_quorum(&p->host->follower.fallback)) return;
    if (c->post.submitter) post_step(&c->post, 0, now_ms);
    if (now_ms >= c->look_ms) look(p, now_ms);
    if (!propose(p, now_ms, &why)) return;
    agreement_end(&c->agreement, &p->host->follower.fallback);
    (void)snprintf(text, sizeof text, "the quorum set does not follow the active validators yet: %.300s",
                   why.message);
    dsdn_trouble_on(
        &p->host->lines, &c->refused, "quorum", text,
        "if this lasts, check that the validators reach each other, and run with --quorum-set follow");
}

void succession_close(struct validator *p)
{
    if (p->succession.agreement.asking) agreement_end(&p->succession.agreement, &p->host->follower.fallback);
    post_close(&p->succession.post);
}
