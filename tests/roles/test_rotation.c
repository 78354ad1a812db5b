/* How one committee follows another (docs/rules/committee.md): the draw, every check of a key ceremony in its
 * order, whole ceremonies with real keys through the engine, and that each lie ends with the right culprit.
 *
 * DSDN_SEEDS  how many seeds draw (20,000)
 * DSDN_SEATS  print what the events of a ceremony of so many members take (21 at most), and do nothing else
 */
#include "tests/support/chain_util.h"

#include "roles/authority/authority.h"
#include "roles/authority/rotation.h"
#include "roles/committee/rotation.h"
#include "roles/duties/dealer.h"

#include <stdio.h>
#include <time.h>

enum { MOST = 24, STAKE = 50000, HOUR = 3600000, MINUTE = 60000 }; /* tokens; ms */
enum { AUTHORITY = -1 };

/* Validators, each with more stake than the one before, and their coordinators.  Nobody signs for the
 * validators. */
struct stage {
    struct chain c;
    uint32_t cnt;
    uint8_t validator[MOST][32], random[MOST][32];
    struct dsdn_sign_key key[MOST];
    uint64_t nonce[MOST];
};

static struct dsdn_state *state_of(struct stage *t)
{
    return chain_state(&t->c);
}

static void open_stage(struct stage *t, uint32_t cnt, int64_t seats, uint8_t level)
{
    struct dsdn_rec_validator_entry validators[MOST];
    memset(t, 0, sizeof *t);
    t->cnt = cnt;
    for (uint32_t i = 0; i < cnt; i++) {
        made_key(1000 + i, t->validator[i]);
        made_key(2000 + i, t->random[i]);
        t->key[i] = key_of((uint8_t)(30 + i));
        validators[i] = (struct dsdn_rec_validator_entry){
            .id = t->validator[i], .stake = {0, (i + 1) * STAKE * TOKEN}, .name = {(const uint8_t *)"v", 1}};
    }
    chain_open(&t->c, &(struct chain_options){
                          .level = level, .version = 2, .validator_cnt = cnt, .validators = validators});
    chain_set(&t->c, "rotation", 1);
    chain_set(&t->c, "committee_seats", seats);
    for (uint32_t i = 0; i < cnt; i++) {
        uint32_t row = chain_node(&t->c, t->key[i].public_key, 3, 255, DSDN_NODE_ACTIVE);
        memcpy(dsdn_node_edit(state_of(t), row)->operator, t->validator[i], 32);
        dsdn_state_settle(state_of(t));
    }
    t->c.time_ms += MINUTE;
}

static void pass(struct stage *t, uint64_t ms)
{
    chain_at(&t->c, t->c.time_ms + ms);
}

/* One event by a coordinator, or by the authority, in a batch of its own. */
static dsdn_outcome put(struct stage *t, int who, uint16_t event, const uint8_t *payload, uint32_t len)
{
    t->c.time_ms += 1000;
    log_bundle(&t->c.log, who < 0 ? DSDN_BUNDLE_AUTHORITY : DSDN_BUNDLE_POOL, who < 0 ? NULL : &t->key[who],
               who < 0 ? 0 : ++t->nonce[who], 0);
    log_event_raw(&t->c.log, dsdn_event_table.events[event].type, 1, payload, len);
    log_end(&t->c.log);
    chain_apply(&t->c);
    return t->c.log.prepared.outcomes[0];
}

static dsdn_outcome tell(struct stage *t, int who, uint16_t event, const void *fields)
{
    uint8_t payload[4096];
    uint32_t len;
    assert_int_equal(
        dsdn_event_encode(&dsdn_event_table.events[event], 1, fields, payload, sizeof payload, &len, NULL),
        0);
    return put(t, who, event, payload, len);
}

static enum dsdn_dealing_word look(struct stage *t, uint32_t i, struct dsdn_dealing *out)
{
    return dsdn_dealing_look(state_of(t), &t->key[i], t->random[i], out);
}

/* What the log has this coordinator say now. */
static dsdn_outcome say(struct stage *t, uint32_t i)
{
    struct dsdn_dealing now;
    assert_int_equal(look(t, i, &now), DSDN_DEALING_SAYS);
    return put(t, (int)i, now.event, now.payload, now.len);
}

/* Everybody but one says what there is to say in this round; how many did. */
static uint32_t all_say_but(struct stage *t, uint32_t silent)
{
    struct dsdn_dealing now;
    uint32_t said = 0;
    for (uint32_t i = 0; i < t->cnt; i++)
        if (i != silent && look(t, i, &now) == DSDN_DEALING_SAYS) {
            gives(OK, put(t, (int)i, now.event, now.payload, now.len));
            said++;
        }
    return said;
}

static uint32_t all_say(struct stage *t)
{
    return all_say_but(t, MOST);
}

static const struct dsdn_row_ceremony *ceremony(struct stage *t)
{
    const struct dsdn_row_ceremony *row = dsdn_committee_ceremony(state_of(t));
    assert_non_null(row);
    return row;
}

/* The authority's next event, as it plans it. */
static uint16_t lead(struct stage *t)
{
    struct dsdn_rotation plan;
    assert_true(dsdn_rotation_plan(state_of(t), t->c.time_ms + 1000, &plan));
    gives(OK, put(t, AUTHORITY, plan.event, plan.payload, plan.len));
    return plan.event;
}

static dsdn_outcome start(struct stage *t, uint64_t epoch)
{
    return tell(t, AUTHORITY, dsdn_EVENT_dkg_started, &(struct dsdn_ev_dkg_started){epoch});
}

/* Number of the nth member of the present attempt. */
static uint32_t member(struct stage *t, uint32_t n)
{
    struct dsdn_dealers m;
    dsdn_committee_dealers(state_of(t), &m);
    assert_in_range(n, 0, m.cnt - 1);
    for (uint32_t i = 0; i < t->cnt; i++)
        if (dsdn_equal32(t->key[i].public_key, dsdn_dealer_at(state_of(t), m.row[n])->coordinator_id))
            return i;
    fail();
    return 0;
}

static uint8_t dealer_state(struct stage *t, uint32_t i)
{
    const struct dsdn_table *dealers = &state_of(t)->tables[dsdn_TABLE_dealer];
    for (uint32_t row = 0; row < dealers->row_end; row++)
        if (dsdn_table_live(dealers, row) &&
            dsdn_equal32(dsdn_dealer_at(state_of(t), row)->coordinator_id, t->key[i].public_key))
            return dsdn_dealer_at(state_of(t), row)->state;
    return 255;
}

static uint32_t rows(struct stage *t, uint32_t table)
{
    return state_of(t)->tables[table].live_cnt;
}

static uint32_t all_rows(struct stage *t)
{
    return rows(t, dsdn_TABLE_ceremony) + rows(t, dsdn_TABLE_dealer) + rows(t, dsdn_TABLE_commitment) +
           rows(t, dsdn_TABLE_sealed_share);
}

/* ---- the draw -------------------------------------------------------------------------------- */

static uint64_t setting(const char *name, uint64_t otherwise)
{
    const char *text = getenv(name);
    return text && *text ? strtoull(text, NULL, 10) : otherwise;
}

/* Pearson's statistic of how often each was drawn. */
static double chi_square(const uint64_t *seen, const double *expected, uint32_t cnt, double all)
{
    double sum = 0;
    for (uint32_t i = 0; i < cnt; i++) {
        double off = (double)seen[i] - expected[i] * all;
        sum += off * off / (expected[i] * all);
    }
    return sum;
}

/* Each place falls to who is left in proportion to stake.  A right draw passes 29.9 once in 10,000 choices of
 * seeds, and these are always the same. */
static void drawn_by_stake(void **unused)
{
    (void)unused;
    enum { CNT = 8 };
    static struct stage t;
    uint64_t seeds = setting("DSDN_SEEDS", 20000), first[CNT] = {0}, second[CNT] = {0};
    double by_stake[CNT], then[CNT] = {0};
    struct dsdn_drawn drawn[DSDN_DEALERS_MOST], without[DSDN_DEALERS_MOST];
    open_stage(&t, CNT, 3, 1);
    for (uint64_t seed = 0; seed < seeds; seed++) {
        uint8_t hash[32];
        uint32_t at[2] = {0, 0};
        dsdn_tagged("test/seed", &seed, 8, hash);
        assert_int_equal(dsdn_committee_draw(state_of(&t), hash, t.c.time_ms, drawn), CNT);
        for (int place = 0; place < 2; place++)
            while (!dsdn_equal32(drawn[place].validator, t.validator[at[place]])) at[place]++;
        first[at[0]]++;
        second[at[1]]++;
    }
    for (uint32_t i = 0; i < CNT; i++) by_stake[i] = (i + 1) / 36.0;
    for (uint32_t i = 0; i < CNT; i++)
        for (uint32_t k = 0; k < CNT; k++)
            if (k != i) then[i] += by_stake[k] * by_stake[i] / (1 - by_stake[k]);
    double one = chi_square(first, by_stake, CNT, (double)seeds),
           two = chi_square(second, then, CNT, (double)seeds);
    print_message("chi-square of %llu draws, 7 degrees of freedom: first place %.1f, second place %.1f\n",
                  (unsigned long long)seeds, one, two);
    assert_true(one < 29.9 && two < 29.9);

    /* Who leaves changes nothing about the order of the others; who is no validator yet, or no more, is not
     * drawn. */
    dsdn_node_edit(state_of(&t), dsdn_node_find(state_of(&t), t.key[5].public_key))->status =
        DSDN_NODE_CLOSED;
    for (uint64_t seed = 0; seed < 100; seed++) {
        uint8_t hash[32];
        dsdn_tagged("test/seed", &seed, 8, hash);
        assert_int_equal(dsdn_committee_draw(state_of(&t), hash, t.c.time_ms, without), CNT - 1);
        dsdn_node_edit(state_of(&t), dsdn_node_find(state_of(&t), t.key[5].public_key))->status =
            DSDN_NODE_BANNED;
        dsdn_committee_draw(state_of(&t), hash, t.c.time_ms, drawn);
        dsdn_node_edit(state_of(&t), dsdn_node_find(state_of(&t), t.key[5].public_key))->status =
            DSDN_NODE_CLOSED;
        for (uint32_t i = 0, k = 0; i < CNT - 1; i++, k++) {
            if (dsdn_equal32(drawn[k].validator, t.validator[5])) k++;
            assert_ptr_equal(without[i].validator, drawn[k].validator);
        }
    }
    assert_int_equal(dsdn_committee_draw(state_of(&t), t.random[0], T0, drawn), 0);
    uint32_t row = dsdn_sys_validator_find(state_of(&t), t.validator[0]);
    dsdn_sys_validator_edit(state_of(&t), row)->status = DSDN_VALIDATOR_CANDIDATE;
    assert_int_equal(dsdn_committee_draw(state_of(&t), t.random[0], T0 + 1, drawn), CNT - 2);
    chain_close(&t.c);
}

/* The example of the page; and of a validator's coordinators the lowest counts, whatever the order of rows.
 */
static void one_seat_a_validator(void **unused)
{
    (void)unused;
    static struct stage t;
    static const uint8_t seed[32] = {1}, id[32] = {2};
    struct dsdn_drawn drawn[DSDN_DEALERS_MOST];
    open_stage(&t, 3, 3, 1);
    struct dsdn_state *s = state_of(&t);
    const uint8_t *lowest = t.key[0].public_key;
    assert_int_equal(dsdn_table_reserve(&s->tables[dsdn_sys_TABLE_validator], 1, NULL), 0);
    struct dsdn_sys_row_validator *v = dsdn_sys_validator_edit(s, dsdn_sys_validator_insert(s, id));
    v->status = DSDN_VALIDATOR_ACTIVE;
    for (int i = 0; i < 3; i++) {
        memcpy(dsdn_node_edit(s, dsdn_node_find(s, t.key[i].public_key))->operator, id, 32);
        if (memcmp(t.key[i].public_key, lowest, 32) < 0) lowest = t.key[i].public_key;
    }
    assert_int_equal(dsdn_committee_draw(s, seed, T0, drawn), 1);
    assert_memory_equal(drawn[0].coordinator, lowest, 32);
    assert_int_equal(drawn[0].stake, 1);
    assert_int_equal(drawn[0].delay, 7731092968u);
    chain_close(&t.c);
}

/* Of more candidates than places the first ones are drawn, wherever their rows are. */
static void the_first_of_many(void **unused)
{
    (void)unused;
    enum { CNT = 2 * DSDN_DEALERS_MOST };
    static struct stage t;
    static const uint8_t seed[32] = {1};
    struct dsdn_drawn drawn[DSDN_DEALERS_MOST];
    uint64_t delays[CNT];
    uint32_t nodes[CNT];
    open_stage(&t, 0, 3, 1);
    struct dsdn_state *s = state_of(&t);
    assert_int_equal(dsdn_table_reserve(&s->tables[dsdn_sys_TABLE_validator], CNT, NULL), 0);
    for (uint32_t i = 0; i < CNT; i++) { /* all of one stake; each is drawn alone, for its delay */
        uint8_t id[32];
        made_key(3000 + i, id);
        dsdn_sys_validator_edit(s, dsdn_sys_validator_insert(s, id))->status = DSDN_VALIDATOR_ACTIVE;
        nodes[i] = chain_node(&t.c, id, 3, 255, DSDN_NODE_ACTIVE);
        memcpy(dsdn_node_edit(s, nodes[i])->operator, id, 32);
        assert_int_equal(dsdn_committee_draw(s, seed, T0, drawn), 1);
        delays[i] = drawn[0].delay;
        dsdn_node_edit(s, nodes[i])->status = DSDN_NODE_CLOSED;
        dsdn_state_settle(s);
    }
    for (uint32_t i = 0; i < CNT; i++) dsdn_node_edit(s, nodes[i])->status = DSDN_NODE_ACTIVE;
    assert_int_equal(dsdn_committee_draw(s, seed, T0, drawn), DSDN_DEALERS_MOST);
    for (uint32_t i = 0; i < CNT; i++) {
        uint32_t place = 0;
        for (uint32_t k = 0; k < CNT; k++) place += delays[k] < delays[i];
        if (place < DSDN_DEALERS_MOST)
            assert_memory_equal(drawn[place].coordinator, dsdn_node_at(s, nodes[i])->id, 32);
    }
    chain_close(&t.c);
}

/* ---- checks ---------------------------------------------------------------------------------- */

static void who_may_start(void **unused)
{
    (void)unused;
    static struct stage t;
    open_stage(&t, 4, 3, 1);
    chain_set(&t.c, "rotation", 0);
    gives(NO(ROTATION_OFF), start(&t, 7));
    chain_set(&t.c, "rotation", 1);
    gives(NO(COMMITTEE_EPOCH), start(&t, 0));
    gives(NO(COMMITTEE_EPOCH), start(&t, 2));
    gives(OK, start(&t, 1));
    assert_int_equal(ceremony(&t)->state, DSDN_CEREMONY_PACKAGES);
    assert_int_equal(rows(&t, dsdn_TABLE_dealer), 4);
    gives(NO(CEREMONY_OPEN), start(&t, 1));
    chain_close(&t.c);

    /* Too few: it rests, and ends. */
    open_stage(&t, 2, 3, 1);
    gives(OK, start(&t, 1));
    assert_int_equal(ceremony(&t)->state, DSDN_CEREMONY_FAILED);
    assert_int_equal(all_rows(&t), 1);
    gives(NO(CEREMONY_OPEN), start(&t, 1));
    pass(&t, HOUR / 2);
    assert_int_equal(all_rows(&t), 0);
    gives(OK, start(&t, 1));
    chain_close(&t.c);
}

/* Who became a validator when the header of the draw was there already could have chosen his key by it. */
static void who_knew_the_header_is_not_drawn(void **unused)
{
    (void)unused;
    static struct stage t;
    const uint64_t header_ms = T0 + MINUTE;
    open_stage(&t, 5, 3, 1);
    struct dsdn_state *s = state_of(&t);
    for (uint32_t i = 0; i < 2; i++)
        dsdn_sys_validator_edit(s, dsdn_sys_validator_find(s, t.validator[i]))->since_ms = header_ms - i;
    assert_int_equal(dsdn_table_reserve(&s->tables[dsdn_TABLE_ceremony], 2, NULL), 0);
    assert_int_equal(dsdn_table_reserve(&s->tables[dsdn_TABLE_dealer], DSDN_DEALERS_MOST, NULL), 0);
    assert_int_equal(dsdn_table_reserve(&s->tables[dsdn_sys_TABLE_deadline], 2, NULL), 0);
    struct dsdn_context c = {.state = s,
                             .genesis = t.c.log.genesis.hash,
                             .time_ms = header_ms + 1000,
                             .has_primary = true,
                             .origin = {.time_ms = header_ms}};
    for (c.origin.height = 100; c.origin.height <= 101; c.origin.height++) { /* the call, and the draw */
        gives(OK, dsdn_reduce_dkg_started(&c, &(struct dsdn_ev_dkg_started){1}));
        dsdn_state_settle(s);
    }
    assert_int_equal(rows(&t, dsdn_TABLE_dealer), 4);
    assert_int_equal(dealer_state(&t, 0), 255);
    chain_close(&t.c);
}

static void what_members_may_say(void **unused)
{
    (void)unused;
    static struct stage t;
    struct dsdn_dealing now, later;
    open_stage(&t, 4, 3, 1);
    gives(OK, start(&t, 1));
    uint32_t a = member(&t, 0), b = member(&t, 1), c = member(&t, 2), other = 6 - a - b - c;
    uint8_t session[32], point[32] = {1}, proof[64] = {1};
    memcpy(session, ceremony(&t)->session, 32);

    assert_int_equal(look(&t, other, &now), DSDN_DEALING_NONE);
    assert_int_equal(look(&t, a, &now), DSDN_DEALING_SAYS);
    assert_int_equal(look(&t, a, &later), DSDN_DEALING_SAYS); /* the same again */
    assert_memory_equal(&now, &later, sizeof now);
    struct dsdn_ev_dkg_round1_published package = {.session = point, .one_time_key = point, .proof = proof};
    struct dsdn_ev_dkg_round2_published shares = {.session = point};
    struct dsdn_ev_dkg_complaint complaint = {.session = point, .dealer = 1, .shared = point, .proof = proof};
    gives(NO(CEREMONY_STATE), tell(&t, (int)a, dsdn_EVENT_dkg_round1_published, &package));
    gives(NO(CEREMONY_STATE), tell(&t, (int)a, dsdn_EVENT_dkg_round2_published, &shares));
    gives(NO(CEREMONY_STATE), tell(&t, (int)a, dsdn_EVENT_dkg_complaint, &complaint));
    package.session = shares.session = complaint.session = session;
    gives(DSDN_RESULT(NOT_AUTHORISED), tell(&t, (int)other, dsdn_EVENT_dkg_round1_published, &package));
    gives(DSDN_RESULT(NOT_AUTHORISED), tell(&t, (int)other, dsdn_EVENT_dkg_round2_published, &shares));
    gives(DSDN_RESULT(NOT_AUTHORISED), tell(&t, (int)other, dsdn_EVENT_dkg_complaint, &complaint));
    gives(NO(CEREMONY_STATE), tell(&t, (int)a, dsdn_EVENT_dkg_round2_published, &shares));
    gives(NO(CEREMONY_STATE), tell(&t, (int)a, dsdn_EVENT_dkg_complaint, &complaint));

    gives(OK, say(&t, a));
    assert_int_equal(look(&t, a, &later), DSDN_DEALING_WAITS);
    gives(DSDN_RESULT(NO_EFFECT), put(&t, (int)a, now.event, now.payload, now.len));
    now.payload[now.len - 1] ^= 1; /* the proof */
    gives(DSDN_RESULT(CONFLICT), put(&t, (int)a, now.event, now.payload, now.len));
    gives(DSDN_RESULT(CONFLICT), tell(&t, (int)a, dsdn_EVENT_dkg_round1_published, &package));
    gives(OK, say(&t, b));
    gives(OK, say(&t, c));
    assert_int_equal(ceremony(&t)->state, DSDN_CEREMONY_SHARES);
    assert_int_equal(rows(&t, dsdn_TABLE_commitment), 9);

    assert_int_equal(look(&t, a, &now), DSDN_DEALING_SAYS);
    complaint.dealer = 100;
    gives(NO(CEREMONY_STATE),
          tell(&t, (int)a, dsdn_EVENT_dkg_complaint, &complaint)); /* there is no such dealer */
    complaint.dealer = 2;
    gives(NO(CEREMONY_STATE), tell(&t, (int)a, dsdn_EVENT_dkg_complaint, &complaint)); /* nothing was sent */
    gives(OK, say(&t, a));
    gives(DSDN_RESULT(NO_EFFECT), put(&t, (int)a, now.event, now.payload, now.len));
    assert_int_equal(look(&t, a, &later), DSDN_DEALING_WAITS);
    gives(DSDN_RESULT(CONFLICT), tell(&t, (int)a, dsdn_EVENT_dkg_round2_published, &shares));
    complaint.dealer = 1;
    gives(NO(CEREMONY_STATE), tell(&t, (int)a, dsdn_EVENT_dkg_complaint, &complaint)); /* of itself */
    gives(OK, say(&t, b));
    gives(OK, say(&t, c));
    assert_int_equal(ceremony(&t)->state, DSDN_CEREMONY_OBJECTIONS);
    assert_int_equal(rows(&t, dsdn_TABLE_sealed_share), 6);

    /* Who lost its random bytes has nothing to say any more, and no wrong share. */
    memcpy(point, t.random[a], 32);
    t.random[a][0] ^= 1;
    assert_int_equal(look(&t, a, &now), DSDN_DEALING_NONE);
    memcpy(t.random[a], point, 32);

    pass(&t, 10 * MINUTE);
    assert_int_equal(ceremony(&t)->state, DSDN_CEREMONY_DONE);
    complaint.dealer = 2;
    gives(NO(CEREMONY_STATE), tell(&t, (int)a, dsdn_EVENT_dkg_complaint, &complaint)); /* too late */
    gives(NO(CEREMONY_OPEN), start(&t, 1));
    pass(&t, HOUR / 2);
    assert_int_equal(all_rows(&t), 0);
    chain_close(&t.c);
}

static void what_a_committee_must_be(void **unused)
{
    (void)unused;
    static struct stage t;
    struct dsdn_rotation plan;
    struct dsdn_ev_committee_formed e;
    open_stage(&t, 3, 3, 1);
    gives(OK, start(&t, 1));
    assert_false(dsdn_rotation_plan(state_of(&t), t.c.time_ms, &plan));
    assert_int_equal(all_say(&t) + all_say(&t), 6);
    uint8_t members[3 * 98] = {0}, zero[32] = {0};
    e = (struct dsdn_ev_committee_formed){.epoch = 1,
                                          .members = {members, 3, sizeof members},
                                          .threshold = 3,
                                          .group_public = zero,
                                          .duration_s = 1,
                                          .method = 1,
                                          .seed = zero};
    gives(NO(COMMITTEE_METHOD), tell(&t, AUTHORITY, dsdn_EVENT_committee_formed, &e));
    e.method = 2;
    gives(NO(CEREMONY_STATE), tell(&t, AUTHORITY, dsdn_EVENT_committee_formed, &e));
    pass(&t, 10 * MINUTE);
    gives(NO(CEREMONY_RESULT), tell(&t, AUTHORITY, dsdn_EVENT_committee_formed, &e));

    /* Every byte of what is planned counts, but of epoch_start and duration_s. */
    assert_true(dsdn_rotation_plan(state_of(&t), t.c.time_ms + 1000, &plan));
    assert_int_equal(plan.event, dsdn_EVENT_committee_formed);
    const uint32_t fields[] = {9,      9 + 32,          9 + 64,         9 + 96,
                               9 + 98, 9 + 2 * 98 + 40, 9 + 3 * 98 + 2, plan.len - 1};
    for (size_t i = 0; i < sizeof fields / sizeof *fields; i++) {
        plan.payload[fields[i]] ^= 1;
        gives(NO(CEREMONY_RESULT), put(&t, AUTHORITY, plan.event, plan.payload, plan.len));
        plan.payload[fields[i]] ^= 1;
    }
    gives(OK, put(&t, AUTHORITY, plan.event, plan.payload, plan.len));

    /* Nobody puts off the hand-off. */
    uint64_t window = 900000, now = t.c.time_ms + 1000;
    struct dsdn_ev_committee_handoff_started h = {
        .to_epoch = 1, .start = now + window + 1, .end = now + 2 * window + 1};
    gives(NO(HANDOFF_TIMES), tell(&t, AUTHORITY, dsdn_EVENT_committee_handoff_started, &h));
    h.end = (h.start += 1000 - 1) + window;
    gives(OK, tell(&t, AUTHORITY, dsdn_EVENT_committee_handoff_started, &h));
    chain_close(&t.c);
}

/* ---- whole ceremonies ------------------------------------------------------------------------ */

/* The members' shares sign together, and one fewer do not. */
static void group_signs(struct stage *t, uint32_t seats)
{
    static struct dsdn_dealing now[DSDN_SEATS_MOST];
    static struct dsdn_frost_session session;
    struct dsdn_frost_secret_nonces nonces[DSDN_SEATS_MOST];
    struct dsdn_frost_commitment signers[DSDN_SEATS_MOST];
    uint8_t partials[DSDN_SEATS_MOST][32], public_shares[DSDN_SEATS_MOST][32], signature[64],
        random[64] = {3};
    const uint8_t *key = ceremony(t)->group_public, digest[32] = {9};
    struct dsdn_dealers m;
    dsdn_committee_dealers(state_of(t), &m);
    assert_int_equal(m.cnt, seats);
    for (uint32_t i = 0; i < m.cnt; i++) {
        assert_int_equal(look(t, member(t, i), &now[i]), DSDN_DEALING_SHARE);
        assert_int_equal(now[i].epoch, ceremony(t)->epoch);
        memcpy(public_shares[i], now[i].public_share, 32);
    }
    for (uint32_t cnt = m.threshold - 1u; cnt <= m.threshold; cnt++) {
        random[0] = (uint8_t)cnt;
        for (uint32_t i = 0; i < cnt; i++) {
            dsdn_frost_commit(&now[i].share, random, &nonces[i]);
            signers[i] = nonces[i].commitment;
        }
        assert_true(dsdn_frost_begin(&session, key, digest, 32, signers, cnt, NULL));
        for (uint32_t i = 0; i < cnt; i++)
            assert_true(dsdn_frost_sign(&session, &now[i].share, &nonces[i], partials[i]));
        assert_int_equal(dsdn_frost_aggregate(&session, public_shares[0], partials[0], signature, NULL),
                         cnt == m.threshold);
    }
    assert_true(dsdn_verify(NULL, key, digest, signature));
}

/* From the draw to the first batch of the new epoch, with what the authority plans and members say. */
static void rotate(struct stage *t, uint32_t seats)
{
    uint64_t epoch = dsdn_head(state_of(t))->authority_epoch + 1;
    assert_int_equal(lead(t), dsdn_EVENT_dkg_started);
    assert_int_equal(all_say(t), seats);
    assert_int_equal(all_say(t), seats);
    pass(t, 10 * MINUTE);
    group_signs(t, seats);
    assert_int_equal(lead(t), dsdn_EVENT_committee_formed);
    assert_int_equal(lead(t), dsdn_EVENT_committee_handoff_started);
    t->c.time_ms += 5 * MINUTE;
    memcpy(t->c.log.next.publisher, dsdn_head(state_of(t))->next_authority, 32);
    t->c.log.next.committee_epoch = epoch;
    chain_apply(&t->c);
    assert_int_equal(dsdn_head(state_of(t))->authority_epoch, epoch);
    assert_memory_equal(dsdn_head(state_of(t))->authority, ceremony(t)->group_public, 32);
    assert_int_equal(lead(t), dsdn_EVENT_committee_handoff_completed);
}

static void whole_ceremonies(void **unused)
{
    (void)unused;
    static struct stage t;
    struct dsdn_rotation plan;
    for (uint32_t seats = 3; seats <= 7; seats++) {
        open_stage(&t, seats + 1, seats, seats % 2 ? 1 : LEVEL_0);
        rotate(&t, seats);
        /* The next one is not before its time. */
        assert_false(dsdn_rotation_plan(state_of(&t), t.c.time_ms, &plan));
        gives(NO(EPOCH_LASTS), start(&t, 2));
        if (seats == 4) {
            pass(&t, 6 * HOUR);
            rotate(&t, seats);
            assert_int_equal(rows(&t, dsdn_sys_TABLE_committee), 2);
        }
        pass(&t, HOUR);
        assert_int_equal(all_rows(&t), 0);
        chain_close(&t.c);
    }
}

/* ---- lies ------------------------------------------------------------------------------------ */

enum lie { BAD_PROOF, BAD_COUNT, BAD_SHARES, BAD_SHARE, FALSE_COMPLAINT, SILENT_FIRST, SILENT_THEN, LIES };

/* The liar lies in its round; everybody else goes on as the log has them. */
static void tell_lie(struct stage *t, enum lie lie, uint32_t liar, uint32_t victim)
{
    struct dsdn_dealing now;
    if (lie == SILENT_FIRST) {
        all_say_but(t, liar);
        pass(t, HOUR / 2);
        return;
    }
    if (lie == BAD_PROOF || lie == BAD_COUNT) {
        assert_int_equal(look(t, liar, &now), DSDN_DEALING_SAYS);
        if (lie == BAD_PROOF) now.payload[now.len - 2] ^= 4;
        now.payload[32] = (uint8_t)(now.payload[32] -
                                    (lie == BAD_COUNT)); /* one commitment fewer: the count, and its bytes */
        if (lie == BAD_COUNT) memmove(now.payload + 33, now.payload + 65, (now.len -= 32) - 33);
        gives(OK, put(t, (int)liar, now.event, now.payload, now.len));
        return;
    }
    all_say(t);
    if (lie == SILENT_THEN) {
        all_say_but(t, liar);
        pass(t, HOUR / 2);
        return;
    }
    if (lie == BAD_SHARES || lie == BAD_SHARE) {
        assert_int_equal(look(t, liar, &now), DSDN_DEALING_SAYS);
        if (lie == BAD_SHARES) now.payload[32]--, now.len -= 32;
        if (lie == BAD_SHARE) now.payload[33 + 32] ^= 4; /* the second of three */
        gives(OK, put(t, (int)liar, now.event, now.payload, now.len));
        if (lie == BAD_SHARES) return;
        assert_int_equal(dealer_state(t, liar), DSDN_DEALER_SHARES); /* nobody sees it yet */
        for (uint32_t i = 0; i < t->cnt; i++)                        /* but the one who opens it */
            if (i != liar && look(t, i, &now) == DSDN_DEALING_SAYS && now.event == dsdn_EVENT_dkg_complaint) {
                gives(OK, put(t, (int)i, now.event, now.payload, now.len));
                return;
            }
        fail_msg("nobody complains of a wrong share");
    }
    all_say(t);
    struct dsdn_dealers m;
    uint8_t commitments[DSDN_COEFFICIENTS_MOST][32], complaint[DSDN_DKG_COMPLAINT_LEN];
    dsdn_committee_dealers(state_of(t), &m);
    uint32_t from = dsdn_committee_dealer(state_of(t), &m, t->key[victim].public_key);
    uint32_t to = dsdn_committee_dealer(state_of(t), &m, t->key[liar].public_key);
    struct dsdn_dkg_package package = dsdn_committee_package(state_of(t), &m, from, commitments);
    assert_true(dsdn_dkg_complain(&package, m.id[to], &t->key[liar], t->random[liar], complaint));
    struct dsdn_ev_dkg_complaint e = {
        .session = ceremony(t)->session, .dealer = m.id[from], .shared = complaint, .proof = complaint + 32};
    gives(OK, tell(t, (int)liar, dsdn_EVENT_dkg_complaint, &e));
}

static void every_lie_names_its_author(void **unused)
{
    (void)unused;
    static struct stage t;
    for (enum lie lie = 0; lie < LIES; lie++) {
        bool silent = lie == SILENT_FIRST || lie == SILENT_THEN;
        open_stage(&t, 5, 4, 1);
        gives(OK, start(&t, 1));
        uint32_t liar = member(&t, 1), victim = member(&t, 2), next = 10;
        for (uint32_t i = 0; i < 4; i++) next -= member(&t, i);
        uint8_t before[32];
        memcpy(before, ceremony(&t)->session, 32);
        assert_int_equal(dealer_state(&t, next), DSDN_DEALER_WAITS);
        tell_lie(&t, lie, liar, victim);

        /* The liar is out, the one who waited follows, and all begin again. */
        assert_int_equal(ceremony(&t)->state, DSDN_CEREMONY_PACKAGES);
        assert_memory_not_equal(ceremony(&t)->session, before, 32);
        for (uint32_t i = 0; i < 5; i++)
            assert_int_equal(dealer_state(&t, i), i == liar ? DSDN_DEALER_OUT : DSDN_DEALER_MEMBER);
        assert_int_equal(rows(&t, dsdn_TABLE_commitment) + rows(&t, dsdn_TABLE_sealed_share), 0);
        for (uint32_t i = 0; i < 5; i++) {
            uint64_t stake = (i + 1) * STAKE * TOKEN;
            if (i == liar && !silent) stake -= stake / 200;
            assert_int_equal(dsdn_stake_of(state_of(&t), t.validator[i], t.validator[i], 2), stake);
        }
        assert_int_equal(all_say(&t), 4);
        assert_int_equal(all_say(&t), 4);
        pass(&t, 10 * MINUTE);
        group_signs(&t, 4);
        chain_close(&t.c);
    }
}

static void a_wrong_share_from_the_last_dealer_is_reported_and_never_used(void **unused)
{
    (void)unused;
    static struct stage t;
    struct dsdn_dealing now;
    open_stage(&t, 3, 3, 1);
    assert_int_equal(look(&t, 0, &now), DSDN_DEALING_NONE);
    gives(OK, start(&t, 1));
    uint32_t liar = member(&t, 0), victim = member(&t, 1), other = member(&t, 2);
    all_say(&t);
    all_say_but(&t, liar);
    assert_int_equal(look(&t, liar, &now), DSDN_DEALING_SAYS);
    now.payload[33] ^= 4; /* the first share */
    gives(OK, put(&t, (int)liar, now.event, now.payload, now.len));
    assert_int_equal(ceremony(&t)->state, DSDN_CEREMONY_OBJECTIONS);
    assert_int_equal(look(&t, other, &now), DSDN_DEALING_WAITS);
    assert_int_equal(look(&t, victim, &now), DSDN_DEALING_SAYS);
    assert_int_equal(now.event, dsdn_EVENT_dkg_complaint);
    pass(&t, 10 * MINUTE);
    assert_int_equal(look(&t, other, &now), DSDN_DEALING_SHARE);
    assert_int_equal(look(&t, victim, &now), DSDN_DEALING_NONE);
    chain_close(&t.c);
}

/* Without money a lie costs the seat; and a ceremony that has lost too many rests. */
static void who_is_left(void **unused)
{
    (void)unused;
    static struct stage t;
    open_stage(&t, 4, 4, LEVEL_0);
    gives(OK, start(&t, 1));
    tell_lie(&t, BAD_PROOF, member(&t, 0), 0);
    assert_int_equal(ceremony(&t)->state, DSDN_CEREMONY_PACKAGES);
    tell_lie(&t, BAD_PROOF, member(&t, 0), 0);
    assert_int_equal(ceremony(&t)->state, DSDN_CEREMONY_FAILED);
    assert_int_equal(all_rows(&t), 1);
    chain_close(&t.c);
}

/* A takeover in the middle ends the ceremony with its deadline; nobody's word counts any more. */
static void another_authority_comes(void **unused)
{
    (void)unused;
    static struct stage t;
    struct dsdn_dealing now;
    open_stage(&t, 3, 3, 1);
    gives(OK, start(&t, 1));
    uint32_t a = member(&t, 0);
    assert_int_equal(look(&t, a, &now), DSDN_DEALING_SAYS);
    dsdn_sys_head_edit(state_of(&t), 0)->authority_epoch = 1;
    log_begin(&t.c.log);
    gives(NO(CEREMONY_STATE), put(&t, (int)a, now.event, now.payload, now.len));
    assert_int_equal(look(&t, a, &now), DSDN_DEALING_NONE);
    pass(&t, HOUR / 2);
    assert_int_equal(all_rows(&t), 0);
    chain_close(&t.c);
}

/* ---- costs ----------------------------------------------------------------------------------- */

static double since(const struct timespec *begin)
{
    struct timespec end;
    clock_gettime(CLOCK_PROCESS_CPUTIME_ID, &end);
    return (double)(end.tv_sec - begin->tv_sec) * 1e3 + (double)(end.tv_nsec - begin->tv_nsec) / 1e6;
}

/* A called ceremony goes on with the next block, which may come right behind the last look. */
static void called_while_users_speak(void **unused)
{
    (void)unused;
    static struct stage t;
    struct dsdn_authority *a = dsdn_authority_new(&(struct dsdn_authority_options){.events_max = 0});
    uint32_t events;
    open_stage(&t, 4, 3, 1);
    gives(OK, start(&t, 1));
    struct dsdn_row_ceremony *row = dsdn_ceremony_edit(state_of(&t), dsdn_ceremony_find(state_of(&t), "\0"));
    row->state = DSDN_CEREMONY_CALLED;
    row->due_ms = t.c.time_ms + (uint64_t)DSDN_SETTING(state_of(&t), ceremony_ms);
    dsdn_state_settle(state_of(&t));
    assert_int_equal(dsdn_authority_look(a, state_of(&t), t.c.time_ms, &events, NULL), 0);
    assert_int_equal(events, 0);
    assert_int_equal(dsdn_authority_look(a, state_of(&t), t.c.time_ms + 1, &events, NULL), 0);
    assert_int_equal(events, 1);
    dsdn_authority_free(a);
    chain_close(&t.c);
}

static void print_costs(uint32_t seats)
{
    static struct stage t;
    static const char *const rounds[] = {"package", "shares"};
    struct timespec begin;
    struct dsdn_dealing now;
    open_stage(&t, seats, seats, 1);
    dsdn_engine_observe(t.c.log.engine, NULL, NULL);
    clock_gettime(CLOCK_PROCESS_CPUTIME_ID, &begin);
    gives(OK, start(&t, 1));
    printf("DkgStarted %.2f ms\n", since(&begin));
    for (int round = 0; round < 2; round++) {
        double most = 0, all = 0;
        for (uint32_t i = 0; i < seats; i++) {
            assert_int_equal(look(&t, i, &now), DSDN_DEALING_SAYS);
            clock_gettime(CLOCK_PROCESS_CPUTIME_ID, &begin);
            gives(OK, put(&t, (int)i, now.event, now.payload, now.len));
            double ms = since(&begin);
            all += ms;
            if (ms > most) most = ms;
        }
        printf("%s: %.2f ms each, %.2f ms the slowest\n", rounds[round], all / seats, most);
    }
    clock_gettime(CLOCK_PROCESS_CPUTIME_ID, &begin);
    pass(&t, 10 * MINUTE);
    printf("key and public shares %.2f ms\n", since(&begin));
    clock_gettime(CLOCK_PROCESS_CPUTIME_ID, &begin);
    pass(&t, HOUR);
    printf("the end of all rows %.2f ms\n", since(&begin));
    chain_close(&t.c);
}

/* Each of these events says that it may add 64 dealers.  Together they add no more, so their batch gets no
 * more room. */
static void a_crowd_of_starts(void **unused)
{
    (void)unused;
    enum { CROWD = 1000 };
    static struct stage t;
    static const uint8_t epoch[8] = {1};
    open_stage(&t, 3, 3, 1);
    t.c.time_ms += 1000;
    t.c.unchecked = true; /* of all but the first nothing comes, and a bundle is compared as a whole */
    log_bundle(&t.c.log, DSDN_BUNDLE_AUTHORITY, NULL, 0, 0);
    for (int i = 0; i < CROWD; i++)
        log_event_raw(&t.c.log, dsdn_event_table.events[dsdn_EVENT_dkg_started].type, 1, epoch, sizeof epoch);
    log_end(&t.c.log);
    chain_apply(&t.c);
    assert_int_equal(rows(&t, dsdn_TABLE_dealer), 3);
    assert_in_range(state_of(&t)->tables[dsdn_TABLE_dealer].row_cap, 3, CROWD);
    chain_close(&t.c);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(drawn_by_stake),
        cmocka_unit_test(one_seat_a_validator),
        cmocka_unit_test(the_first_of_many),
        cmocka_unit_test(who_may_start),
        cmocka_unit_test(who_knew_the_header_is_not_drawn),
        cmocka_unit_test(what_members_may_say),
        cmocka_unit_test(what_a_committee_must_be),
        cmocka_unit_test(whole_ceremonies),
        cmocka_unit_test(every_lie_names_its_author),
        cmocka_unit_test(a_wrong_share_from_the_last_dealer_is_reported_and_never_used),
        cmocka_unit_test(who_is_left),
        cmocka_unit_test(another_authority_comes),
        cmocka_unit_test(called_while_users_speak),
        cmocka_unit_test(a_crowd_of_starts),
    };
    if (dsdn_sign_self_test(NULL)) return 1;
    uint32_t seats = (uint32_t)setting("DSDN_SEATS", 0);
    if (seats) return print_costs(seats < DSDN_SEATS_MOST ? seats : DSDN_SEATS_MOST), 0;
    return cmocka_run_group_tests(tests, NULL, NULL);
}
