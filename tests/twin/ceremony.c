/* ceremony.c: how one committee follows another: docs/rules/committee.md. */
#include "tests/twin/rules_v3.h"
#include "tests/twin/rules_v7.h"

#include "log/dkg.h"

enum { CALLED = 1, PACKAGES, SHARES, OBJECTIONS, DONE, FAILED }; /* ceremony.state */
enum { WAITS, MEMBER, PUBLISHED, SENT, OUT };                    /* dealer.state */
enum { DRAWN_MOST = 64, SEATS_MOST = 21, COEFFICIENTS = 15 };

static const uint8_t nobody[32];

/* ---- rows ---- */

static struct key pair_of(uint64_t a, uint64_t b)
{
    struct key k = {.len = 0};
    key_number(&k, a, 2);
    key_number(&k, b, 2);
    return k;
}

static struct fact *ceremony(struct twin *t)
{
    static const struct key zero = {{0}, 1};
    return facts_find(&t->facts, "ceremony", &zero);
}

static uint64_t place_of_dealer(const struct fact *dealer)
{
    return dealer->key.bytes[0] * 256u + dealer->key.bytes[1];
}

static void all_go(struct twin *t, const char *table)
{
    while (facts_table(&t->facts, table)->cnt)
        facts_drop(&t->facts, table, facts_table(&t->facts, table)->rows[0]);
}

static void words_go(struct twin *t)
{
    all_go(t, "commitment");
    all_go(t, "sealed_share");
}

static void clear(struct twin *t)
{
    words_go(t);
    all_go(t, "dealer");
}

/* Members by ascending place. */
struct members {
    uint32_t n, threshold;
    struct fact *row[DRAWN_MOST];
};

static struct members members(struct twin *t)
{
    struct members m = {.n = 0};
    const struct fact_table *dealers = facts_table(&t->facts, "dealer");
    for (uint32_t i = 0; i < dealers->cnt; i++)
        if (get(dealers->rows[i], "state") != WAITS && get(dealers->rows[i], "state") != OUT)
            m.row[m.n++] = dealers->rows[i];
    m.threshold = 2 * m.n / 3 + 1;
    return m;
}

static uint16_t index_of(const struct fact *dealer)
{
    return (uint16_t)(place_of_dealer(dealer) + 1);
}

/* What a member published, from its rows. */
static struct dsdn_dkg_package package_of(struct twin *t, const struct members *m, const struct fact *dealer,
                                          uint8_t commitments[COEFFICIENTS][32])
{
    for (uint32_t k = 0; k < m->threshold; k++) {
        struct key key = pair_of(place_of_dealer(dealer), k);
        memcpy(commitments[k], get_bytes(facts_find(&t->facts, "commitment", &key), "point"), 32);
    }
    return (struct dsdn_dkg_package){.session = get_bytes(ceremony(t), "session"),
                                     .dealer = index_of(dealer),
                                     .threshold = (uint16_t)m->threshold,
                                     .commitments = commitments[0],
                                     .one_time_key = get_bytes(dealer, "one_time_key"),
                                     .proof = get_bytes(dealer, "proof")};
}

/* ---- its course ---- */

static void deadline_goes(struct twin *t)
{
    if (ceremony(t)) deadline_drop(t, CLOCK_OBJECTION, get(ceremony(t), "due_ms"), CEREMONY_END, "", 0);
}

static void until(struct twin *t, uint64_t state, const char *time)
{
    deadline_goes(t);
    set(ceremony(t), "state", state);
    set(ceremony(t), "due_ms", clock_after(t, time));
    if (get(ceremony(t), "early") && (state == PACKAGES || state == SHARES || state == OBJECTIONS))
        set(ceremony(t), "due_ms", smaller(clock_after(t, time), later(clock_now(t), 120000)));
    deadline_set(t, CLOCK_OBJECTION, get(ceremony(t), "due_ms"), CEREMONY_END, "", 0);
}

static uint64_t seats_of_attempt(struct twin *t)
{
    uint64_t seats = setting(t, "committee_seats"), places = setting(t, "max_validators");
    return get(ceremony(t), "early") && places < seats ? places : seats;
}

static bool sits_now(struct twin *t, const struct fact *seat)
{
    return dsdn_load64_be(seat->key.bytes) == get(head(t), "authority_epoch");
}

static bool keeps_threshold(struct twin *t)
{
    const struct fact_table *seats = facts_table(&t->facts, "committee_member"), *dealers = facts_table(&t->facts, "dealer");
    uint64_t left = 0;
    for (uint32_t i = 0; i < seats->cnt; i++) {
        if (!sits_now(t, seats->rows[i])) continue;
        left++;
        for (uint32_t k = 0; k < dealers->cnt; k++)
            left -= get(dealers->rows[k], "state") == OUT &&
                    same(get_bytes(dealers->rows[k], "validator_id"), get_bytes(seats->rows[i], "validator_id"));
    }
    return left >= get(committee_of(t, get(head(t), "authority_epoch")), "threshold");
}

static void attempt(struct twin *t)
{
    const struct fact_table *dealers = facts_table(&t->facts, "dealer");
    uint8_t text[32 + 8 + 32 * SEATS_MOST], hash[32];
    uint32_t n = 0;
    words_go(t);
    memcpy(text, get_bytes(ceremony(t), "session"), 32);
    dsdn_store64(text + 32, t->now);
    for (uint32_t i = 0; i < dealers->cnt; i++) {
        struct fact *dealer = dealers->rows[i];
        if (get(dealer, "state") == OUT) continue;
        set(dealer, "state", WAITS);
        put_bytes(dealer, "one_time_key", nobody, 32);
        put_bytes(dealer, "proof", "", 0);
        if (n == seats_of_attempt(t)) continue;
        set(dealer, "state", MEMBER);
        memcpy(text + 40 + 32 * n++, get_bytes(dealer, "coordinator_id"), 32);
    }
    if (n < 3 || (get(ceremony(t), "early") && (n < smaller(4, seats_of_attempt(t)) || !keeps_threshold(t)))) {
        clear(t);
        until(t, FAILED, "ceremony_ms");
        return;
    }
    dsdn_tagged("dsdn/dkg/session/1", text, 40 + 32 * n, hash);
    put_bytes(ceremony(t), "session", hash, 32);
    until(t, PACKAGES, "ceremony_ms");
}

static void lie(struct twin *t, struct fact *dealer)
{
    set(dealer, "state", OUT);
    slash_validator(t, get_bytes(dealer, "validator_id"), "slash_ceremony_bps");
    attempt(t);
}

void ceremony_end(struct twin *t, const uint8_t *subject)
{
    (void)subject;
    if (!ceremony(t)) return;
    uint64_t state = get(ceremony(t), "state");
    struct members m = members(t);
    if (get(ceremony(t), "epoch") != get(head(t), "authority_epoch") + 1 || state == CALLED ||
        state == DONE || state == FAILED) {
        clear(t);
        all_go(t, "ceremony");
        return;
    }
    if (state == PACKAGES || state == SHARES) {
        for (uint32_t i = 0; i < m.n; i++)
            if (get(m.row[i], "state") < state) set(m.row[i], "state", OUT);
        attempt(t);
        return;
    }
    struct dsdn_dkg_package packages[SEATS_MOST];
    uint8_t commitments[SEATS_MOST][COEFFICIENTS][32], shares[SEATS_MOST][32], key[32];
    uint16_t ids[SEATS_MOST];
    for (uint32_t i = 0; i < m.n; i++) {
        packages[i] = package_of(t, &m, m.row[i], commitments[i]);
        ids[i] = index_of(m.row[i]);
    }
    if (!dsdn_dkg_group(packages, m.n, ids, m.n, key, shares[0])) {
        clear(t);
        until(t, FAILED, "ceremony_ms");
        return;
    }
    put_bytes(ceremony(t), "group_public", key, 32);
    for (uint32_t i = 0; i < m.n; i++) put_bytes(m.row[i], "share_public", shares[i], 32);
    until(t, DONE, "ceremony_ms");
}

/* ---- who is next ---- */

/* Binary logarithm in units of 2^-32. */
static uint64_t logarithm(uint64_t x)
{
    uint64_t l = 63;
    while (!(x >> l)) l--;
    uint64_t m = x << (63 - l);
    for (int i = 0; i < 32; i++) {
        wide p = (wide)m * m;
        bool high = p >> 127;
        l = 2 * l + high;
        m = (uint64_t)(p >> (63 + high));
    }
    return l;
}

struct candidate {
    const uint8_t *validator, *coordinator;
    uint64_t delay, stake;
};

static bool before(const struct candidate *a, const struct candidate *b)
{
    wide x = (wide)a->delay * b->stake, y = (wide)b->delay * a->stake;
    return x != y ? x < y : memcmp(a->validator, b->validator, 32) < 0;
}

/* The node with the lowest id that it operates as a coordinator; NULL: none. */
static const uint8_t *coordinator_of(struct twin *t, const uint8_t *validator)
{
    const struct fact_table *nodes = facts_table(&t->facts, "node");
    for (uint32_t i = 0; i < nodes->cnt; i++)
        if (get(nodes->rows[i], "role") == 3 && get(nodes->rows[i], "status") != CLOSED &&
            same(get_bytes(nodes->rows[i], "operator"), validator))
            return nodes->rows[i]->key.bytes;
    return NULL;
}

static struct fact *seat_with(struct twin *t, const char *column, const uint8_t *key)
{
    const struct fact_table *seats = facts_table(&t->facts, "committee_member");
    for (uint32_t i = 0; i < seats->cnt; i++)
        if (sits_now(t, seats->rows[i]) && same(get_bytes(seats->rows[i], column), key)) return seats->rows[i];
    return NULL;
}

static void draw(struct twin *t)
{
    uint8_t text[32 + 8 + 32 + 32], seed[32], x[32];
    const struct fact_table *validators = facts_table(&t->facts, "validator");
    uint64_t since = get(head(t), "has_primary") ? t->origin.time_ms : t->now;
    struct candidate drawn[256], standby = {.validator = NULL};
    uint32_t n = 0;
    memcpy(text, t->genesis, 32);
    dsdn_store64(text + 32, get(ceremony(t), "epoch"));
    memcpy(text + 40, t->origin.hash, 32);
    memcpy(text + 72, get_bytes(head(t), "authority"), 32);
    dsdn_tagged("dsdn/seed/1", text, sizeof text, seed);
    for (uint32_t i = 0; i < validators->cnt && n < 256; i++) {
        const struct fact *v = validators->rows[i];
        const uint8_t *coordinator = coordinator_of(t, v->key.bytes);
        if (!coordinator || get(v, "status") == 2) continue;
        if (get(v, "status") != 1 || get(v, "since_ms") >= since) {
            if (!standby.validator || get(v, "stake") > standby.stake)
                standby = (struct candidate){v->key.bytes, coordinator, 0, get(v, "stake")};
            continue;
        }
        memcpy(text, seed, 32);
        memcpy(text + 32, v->key.bytes, 32);
        dsdn_tagged("dsdn/seat/1", text, 64, x);
        uint64_t stake = get(v, "stake");
        struct candidate c = {v->key.bytes, coordinator, (1ull << 38) - logarithm(dsdn_load64(x) | 1),
                              stake ? stake : 1};
        if (get(ceremony(t), "early") && seat_with(t, "validator_id", c.validator)) c.delay = 0;
        uint32_t at = n++;
        for (; at && before(&c, &drawn[at - 1]); at--) drawn[at] = drawn[at - 1];
        drawn[at] = c;
    }
    if (get(ceremony(t), "early") && standby.validator && seats_of_attempt(t) >= 4 && n >= seats_of_attempt(t) - 1 && n <= 63)
        drawn[n++] = standby;
    for (uint32_t i = 0; i < n && i < DRAWN_MOST; i++) {
        struct key k = {.len = 0};
        key_number(&k, i, 2);
        struct fact *dealer = facts_make(&t->facts, "dealer", &k);
        put_bytes(dealer, "coordinator_id", drawn[i].coordinator, 32);
        put_bytes(dealer, "validator_id", drawn[i].validator, 32);
    }
    put_bytes(ceremony(t), "seed", seed, 32);
    put_bytes(ceremony(t), "session", seed, 32);
    attempt(t);
}

static void ceremony_begins(struct twin *t, bool early)
{
    deadline_goes(t);
    clear(t);
    all_go(t, "ceremony");
    static const struct key zero = {{0}, 1};
    struct fact *row = facts_make(&t->facts, "ceremony", &zero);
    set(row, "epoch", number(t, "epoch"));
    set(row, "height", t->origin.height);
    set(row, "early", early);
}

uint64_t epoch_end(struct twin *t)
{
    const struct fact *committee = committee_of(t, get(head(t), "authority_epoch"));
    if (!committee) return 0;
    return get(committee, "ends_ms") ? get(committee, "ends_ms") : later(get(committee, "handoff_start"), setting(t, "committee_epoch_ms"));
}

static bool recent(struct twin *t, const struct fact *row, const char *column)
{
    return get(row, column) != 0 && t->now < later(get(row, column), setting(t, "ceremony_ms") / 2);
}

verdict ceremony_requested(struct twin *t)
{
    uint64_t epoch = number(t, "epoch"), agreeing = 0;
    struct fact *seat = seat_with(t, "coordinator_id", t->author), *old = ceremony(t);
    struct fact *current = committee_of(t, epoch - 1), *next = committee_of(t, epoch);
    if (epoch != get(head(t), "authority_epoch") + 1) return unmet("COMMITTEE_EPOCH");
    if (!setting(t, "rotation")) return unmet("ROTATION_OFF");
    if (!seat) return NOT_AUTHORISED;
    if (old && get(old, "epoch") == epoch && (!get(old, "early") || (get(old, "state") >= PACKAGES && get(old, "state") <= OBJECTIONS)))
        return unmet("CEREMONY_OPEN");
    if (next && (get(next, "state") == 0 || get(next, "handoff_end") > t->now)) return unmet("HANDOFF_OPEN");
    if (t->now >= epoch_end(t) || recent(t, current, "called_ms")) return LIMIT;
    if (recent(t, seat, "requested_ms")) return NO_EFFECT;
    set(seat, "requested_ms", t->now);
    const struct fact_table *seats = facts_table(&t->facts, "committee_member");
    for (uint32_t i = 0; i < seats->cnt; i++) agreeing += sits_now(t, seats->rows[i]) && recent(t, seats->rows[i], "requested_ms");
    if (agreeing < get(current, "threshold")) return OK;
    set(current, "called_ms", t->now);
    ceremony_begins(t, true);
    until(t, CALLED, "ceremony_ms");
    return OK;
}

verdict dkg_started(struct twin *t)
{
    uint64_t epoch = number(t, "epoch"), present = get(head(t), "authority_epoch"), height = t->origin.height;
    const struct fact *old = ceremony(t);
    bool early = old && get(old, "epoch") == epoch && get(old, "early");
    if (!setting(t, "rotation")) return unmet("ROTATION_OFF");
    if (epoch != present + 1) return unmet("COMMITTEE_EPOCH");
    if (t->now < epoch_end(t) && !early) return unmet("EPOCH_LASTS");
    bool known = old && get(old, "epoch") == epoch, called = known && get(old, "state") == CALLED;
    if (known && !(called && (get(old, "height") != height || !get(head(t), "has_primary")))) return unmet("CEREMONY_OPEN");
    bool near = called && height <= later(get(old, "height"), 8);
    ceremony_begins(t, early);
    if (get(head(t), "has_primary") && !near)
        until(t, CALLED, "ceremony_ms");
    else
        draw(t);
    return OK;
}

/* ---- what members say ---- */

static verdict speaks(struct twin *t, struct fact **author)
{
    const struct fact *row = ceremony(t);
    if (!row || get(row, "epoch") != get(head(t), "authority_epoch") + 1 ||
        !same(get_bytes(row, "session"), bytes(t, "session")))
        return unmet("CEREMONY_STATE");
    struct members m = members(t);
    for (uint32_t i = 0; i < m.n; i++)
        if (same(get_bytes(m.row[i], "coordinator_id"), t->author)) {
            *author = m.row[i];
            return OK;
        }
    return NOT_AUTHORISED;
}

/* All members have said what this round asks for. */
static bool all_said(struct twin *t, uint64_t state)
{
    struct members m = members(t);
    for (uint32_t i = 0; i < m.n; i++)
        if (get(m.row[i], "state") < state) return false;
    return true;
}

verdict dkg_round1_published(struct twin *t)
{
    struct fact *author = NULL;
    verdict v = speaks(t, &author);
    if (v) return v;
    if (get(author, "state") > MEMBER)
        return same(get_bytes(author, "one_time_key"), bytes(t, "one_time_key")) &&
                       memcmp(get_bytes(author, "proof"), bytes(t, "proof"), 64) == 0
                   ? NO_EFFECT
                   : CONFLICT;
    struct members m = members(t);
    struct dsdn_dkg_package package = {.session = bytes(t, "session"),
                                       .dealer = index_of(author),
                                       .threshold = (uint16_t)m.threshold,
                                       .commitments = bytes(t, "commitments"),
                                       .one_time_key = bytes(t, "one_time_key"),
                                       .proof = bytes(t, "proof")};
    if (count(t, "commitments") != m.threshold || !dsdn_dkg_package_valid(&package)) {
        lie(t, author);
        return OK;
    }
    for (uint32_t i = 0; i < m.threshold; i++) {
        struct key k = pair_of(place_of_dealer(author), i);
        put_bytes(facts_make(&t->facts, "commitment", &k), "point", package.commitments + 32 * i, 32);
    }
    put_bytes(author, "one_time_key", package.one_time_key, 32);
    put_bytes(author, "proof", package.proof, 64);
    set(author, "state", PUBLISHED);
    if (all_said(t, PUBLISHED)) until(t, SHARES, "ceremony_ms");
    return OK;
}

verdict dkg_round2_published(struct twin *t)
{
    struct fact *author = NULL;
    verdict v = speaks(t, &author);
    if (v) return v;
    if (get(ceremony(t), "state") == PACKAGES) return unmet("CEREMONY_STATE");
    struct members m = members(t);
    uint32_t n = count(t, "shares"), equal = 0;
    const uint8_t *shares = bytes(t, "shares");
    bool again = get(author, "state") == SENT;
    if (!again && n != m.n - 1) {
        lie(t, author);
        return OK;
    }
    for (uint32_t i = 0, at = 0; i < m.n; i++) {
        if (m.row[i] == author) continue;
        struct key k = pair_of(place_of_dealer(author), place_of_dealer(m.row[i]));
        if (!again)
            put_bytes(facts_make(&t->facts, "sealed_share", &k), "sealed", shares + 32 * at, 32);
        else if (at < n)
            equal += same(get_bytes(facts_find(&t->facts, "sealed_share", &k), "sealed"), shares + 32 * at);
        at++;
    }
    if (again) return n == m.n - 1 && equal == n ? NO_EFFECT : CONFLICT;
    set(author, "state", SENT);
    if (all_said(t, SENT)) until(t, OBJECTIONS, "complaint_ms");
    return OK;
}

verdict dkg_complaint(struct twin *t)
{
    struct fact *author = NULL, *dealer = NULL;
    verdict v = speaks(t, &author);
    if (v) return v;
    uint64_t state = get(ceremony(t), "state");
    struct members m = members(t);
    for (uint32_t i = 0; i < m.n; i++)
        if (m.row[i] != author && index_of(m.row[i]) == number(t, "dealer") && get(m.row[i], "state") == SENT)
            dealer = m.row[i];
    if ((state != SHARES && state != OBJECTIONS) || !dealer) return unmet("CEREMONY_STATE");
    uint8_t commitments[COEFFICIENTS][32], complaint[DSDN_DKG_COMPLAINT_LEN];
    struct dsdn_dkg_package package = package_of(t, &m, dealer, commitments);
    struct key k = pair_of(place_of_dealer(dealer), place_of_dealer(author));
    const uint8_t *sealed = get_bytes(facts_find(&t->facts, "sealed_share", &k), "sealed");
    memcpy(complaint, bytes(t, "shared"), 32);
    memcpy(complaint + 32, bytes(t, "proof"), 64);
    lie(t,
        dsdn_dkg_complaint_holds(&package, index_of(author), t->author, sealed, complaint) ? dealer : author);
    return OK;
}

/* ---- what it made ---- */

verdict committee_is_made(struct twin *t)
{
    const struct fact *row = ceremony(t);
    if (!row || get(row, "epoch") != number(t, "epoch") || get(row, "state") != DONE)
        return unmet("CEREMONY_STATE");
    struct members m = members(t);
    bool fits = count(t, "members") == m.n &&
                same(bytes(t, "group_public"), get_bytes(row, "group_public")) &&
                same(bytes(t, "seed"), get_bytes(row, "seed"));
    for (uint32_t i = 0; fits && i < m.n; i++) {
        struct said item;
        said_item(&t->said, "members", i, &item);
        fits = same(said_bytes(&item, "coordinator_id"), get_bytes(m.row[i], "coordinator_id")) &&
               same(said_bytes(&item, "validator_id"), get_bytes(m.row[i], "validator_id")) &&
               same(said_bytes(&item, "share_public"), get_bytes(m.row[i], "share_public")) &&
               said_number(&item, "share_index") == index_of(m.row[i]);
    }
    return fits ? OK : unmet("CEREMONY_RESULT");
}

bool is_dealer(struct twin *t, const uint8_t *key)
{
    const struct fact_table *dealers = facts_table(&t->facts, "dealer");
    for (uint32_t i = 0; i < dealers->cnt; i++)
        if (same(get_bytes(dealers->rows[i], "coordinator_id"), key)) return true;
    return false;
}
