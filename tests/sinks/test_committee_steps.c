/* A leader and its seats, one message at a time: how long the leader waits, whom it believes, and what a seat refuses. */
#include "tests/support/committee_util.h"

#include "log/hash.h"
#include "sinks/committee/lead.h"
#include "sinks/committee/seat.h"
#include "sinks/committee/share.h"
#include "sinks/committee/stand.h"

/* Places 0, 1 and 2 are asked in that order, and then the leader's own seat. */
enum { N = 4, T = 3, LEADER = 3, ALL = 0xf, LIMIT_MS = 8000, MESSAGE_CAP = 1024 };

static struct group group;
static const uint8_t genesis[32] = {0x9e};

struct message {
    uint8_t bytes[MESSAGE_CAP];
    size_t len;
};

static struct {
    struct dsdn_lead *lead;
    struct dsdn_seat *seats[N];
    struct member {
        struct dsdn_seat_subject subjects[2];
        struct dsdn_stand stand;
        enum dsdn_seat_word judges, promises;
        int code;
        struct message question; /* the latest */
        uint64_t tag;
    } members[N];
    uint64_t now_ms;
    size_t bundle_bytes;
} t;

static int look(void *self, const struct dsdn_member_message *ask, uint64_t time_ms, struct dsdn_buffer *body, enum dsdn_seat_word *word,
                struct dsdn_error *why)
{
    const struct member *m = self;
    (void)ask, (void)time_ms;
    *word = m->judges;
    return dsdn_stand_write(&m->stand, body, why);
}

static int judge(void *self, const struct dsdn_member_message *ask, uint64_t time_ms, enum dsdn_seat_word *word, struct dsdn_error *why)
{
    (void)ask, (void)time_ms;
    *word = ((struct member *)self)->judges;
    dsdn_fail(why, DSDN_E_CHAIN, "its judgement");
    return DSDN_OK;
}

static int promise(void *self, const struct dsdn_member_message *ask, uint64_t time_ms, enum dsdn_seat_word *word, struct dsdn_error *why)
{
    const struct member *m = self;
    (void)ask, (void)time_ms;
    *word = m->promises;
    dsdn_fail(why, DSDN_E_IO, "its lock");
    return m->code;
}

static void take_bundles(void *self, struct dsdn_view bundles)
{
    (void)self;
    t.bundle_bytes += bundles.len;
}

static int begin(void **unused)
{
    (void)unused;
    memset(&t, 0, sizeof t);
    t.lead = dsdn_lead_new(&(struct dsdn_lead_options){.genesis = genesis, .key = &group.keys[LEADER]});
    for (uint32_t i = 0; i < N; i++) {
        struct member *m = &t.members[i];
        m->subjects[0] = (struct dsdn_seat_subject){look, judge, promise, m};
        m->subjects[1] = (struct dsdn_seat_subject){NULL, judge, promise, m};
        t.seats[i] = dsdn_seat_new(&(struct dsdn_seat_options){genesis, &group.keys[i], &group.shares[i], m->subjects, 2, i ? NULL : take_bundles, NULL});
    }
    return 0;
}

static int end(void **unused)
{
    (void)unused;
    for (uint32_t i = 0; i < N; i++) dsdn_seat_free(t.seats[i]);
    dsdn_lead_free(t.lead);
    return 0;
}

static struct dsdn_view view_of(const struct message *m)
{
    return (struct dsdn_view){m->bytes, m->len};
}

static struct dsdn_member_message parse(const struct message *m)
{
    struct dsdn_member_message parsed;
    assert_int_equal(dsdn_member_read(m->bytes, m->len, &parsed, NULL), DSDN_OK);
    return parsed;
}

static struct message signed_by(uint32_t place, struct dsdn_member_message m)
{
    struct message out = {.len = DSDN_MEMBER_HEAD_LEN + m.body.len};
    dsdn_member_write(&m, &group.keys[place], out.bytes);
    if (m.body.len) memcpy(out.bytes + DSDN_MEMBER_HEAD_LEN, m.body.bytes, m.body.len);
    return out;
}

static struct message seat_answer(uint32_t place, const struct message *question)
{
    struct dsdn_buffer buffer = {NULL, 0, 0};
    assert_int_equal(dsdn_seat_hear(t.seats[place], &group.members, view_of(question), 0, &buffer, NULL), t.members[place].code);
    struct message answer = {.len = buffer.len};
    if (buffer.len) memcpy(answer.bytes, buffer.bytes, buffer.len);
    dsdn_buffer_free(&buffer);
    return answer;
}

/* ---- the leader ---- */

static void lead(struct dsdn_lead_work work)
{
    struct dsdn_members members = group.members;
    uint32_t id;
    if (work.few) dsdn_lead_few(t.lead, &group.members, t.now_ms, &members);
    work.subject = work.look ? DSDN_SUBJECT_BATCH : DSDN_SUBJECT_RECEIPT;
    work.view = (uint32_t)t.now_ms;
    work.body = (struct dsdn_view){genesis, 32};
    work.until_ms = t.now_ms + LIMIT_MS;
    assert_int_equal(dsdn_lead_begin(t.lead, &members, &work, t.now_ms, &id, NULL), DSDN_OK);
}

/* After so long the leader asks these members (bit n: place n), and no others. */
static void expect_questions(uint64_t ms, enum dsdn_member_kind kind, unsigned places)
{
    struct dsdn_lead_out out;
    unsigned asked = 0;
    if (ms) assert_false(dsdn_lead_next(t.lead, t.now_ms + ms - 1, &out));
    for (t.now_ms += ms; dsdn_lead_next(t.lead, t.now_ms, &out);) {
        const uint32_t place = dsdn_members_by_key(&group.members, out.key);
        struct member *m = &t.members[place];
        memcpy(m->question.bytes, out.head.bytes, out.head.len);
        if (out.body.len) memcpy(m->question.bytes + out.head.len, out.body.bytes, out.body.len);
        m->question.len = out.head.len + out.body.len;
        m->tag = out.tag;
        assert_int_equal(parse(&m->question).kind, kind);
        asked |= 1u << place;
    }
    assert_int_equal(asked, places);
}

static void answer(unsigned places)
{
    for (uint32_t i = 0; i < N; i++) {
        if (!(places >> i & 1)) continue;
        const struct message m = seat_answer(i, &t.members[i].question);
        dsdn_lead_hear(t.lead, t.members[i].tag, view_of(&m), t.now_ms);
    }
}

static struct dsdn_lead_end expect_end(bool good)
{
    struct dsdn_lead_end ended;
    assert_true(dsdn_lead_ended(t.lead, t.now_ms, &ended));
    assert_int_equal(ended.good, good);
    return ended;
}

static bool shunned_after(uint32_t place, uint64_t ms)
{
    return dsdn_lead_shuns(t.lead, group.keys[place].public_key, t.now_ms + ms);
}

static void a_late_member_is_waited_for_a_tenth_of_a_second_unless_it_was_late_before(void **unused)
{
    (void)unused;
    for (uint64_t grace_ms = 100, round = 0; round < 2; round++, grace_ms = 0) {
        lead((struct dsdn_lead_work){.look = true, .sequence = 1 + round});
        expect_questions(0, DSDN_MEMBER_LOOK, ALL);
        answer(0xe);
        expect_questions(grace_ms, DSDN_MEMBER_COMMIT, 0xe);
        answer(0xe);
        expect_questions(0, DSDN_MEMBER_SIGN, 0xe);
        answer(0xe);
        assert_int_equal(expect_end(true).ms, grace_ms);
    }
    assert_true(shunned_after(0, 0));
    answer(0x1);
    assert_false(shunned_after(0, 0));
}

static void the_first_batch_needs_every_member(void **unused)
{
    (void)unused;
    lead((struct dsdn_lead_work){.look = true});
    expect_questions(0, DSDN_MEMBER_LOOK, ALL);
    answer(0xe);
    dsdn_lead_lost(t.lead, t.members[0].tag, t.now_ms);
    expect_questions(500, DSDN_MEMBER_LOOK, 0x1);
    assert_false(dsdn_lead_ended(t.lead, LIMIT_MS - 1, &(struct dsdn_lead_end){.id = 0}));
    t.now_ms = LIMIT_MS;
    const struct dsdn_lead_end ended = expect_end(false);
    assert_string_equal(ended.why.message, "fewer than 4 members were ready in time");
}

static void a_member_that_is_not_ready_is_asked_at_growing_intervals(void **unused)
{
    static const uint64_t pauses_ms[] = {10, 20, 40, 80, 100, 100};
    (void)unused;
    t.members[0].judges = t.members[1].judges = DSDN_SEAT_WAITS;
    lead((struct dsdn_lead_work){.look = true, .sequence = 1});
    expect_questions(0, DSDN_MEMBER_LOOK, ALL);
    answer(ALL);
    for (size_t i = 0; i < sizeof pauses_ms / sizeof *pauses_ms; i++, answer(0x3)) expect_questions(pauses_ms[i], DSDN_MEMBER_LOOK, 0x3);
}

static void only_members_who_have_read_the_origin_are_asked_to_commit(void **unused)
{
    (void)unused;
    t.members[2].stand.height = t.members[3].stand.height = 7;
    t.members[1].stand.height = 6;
    lead((struct dsdn_lead_work){.look = true, .sequence = 1, .height = 7});
    expect_questions(0, DSDN_MEMBER_LOOK, ALL);
    answer(ALL);
    expect_questions(250, DSDN_MEMBER_LOOK, ALL);
    t.members[1].stand.height = 7;
    answer(ALL);
    expect_questions(0, DSDN_MEMBER_COMMIT, 0xe);
    t.members[1].judges = DSDN_SEAT_NO;
    answer(0x2);
    expect_questions(100, DSDN_MEMBER_LOOK, ALL);
}

static void a_withheld_batch_leaves_the_leader_its_own(void **unused)
{
    (void)unused;
    t.members[0].stand = (struct dsdn_stand){.state = DSDN_STAND_HOLDS, .digest = {1}};
    t.members[2].stand.height = t.members[3].stand.height = 7;
    lead((struct dsdn_lead_work){.look = true, .sequence = 1, .height = 7});
    expect_questions(0, DSDN_MEMBER_LOOK, ALL);
    answer(ALL);
    expect_questions(250, DSDN_MEMBER_LOOK, ALL);
    t.members[1].stand.height = 7;
    answer(ALL);
    expect_questions(0, DSDN_MEMBER_COMMIT, 0xe);
    assert_int_equal(parse(&t.members[1].question).body.len, sizeof genesis);
}

static void a_held_batch_comes_first_unless_it_expired_or_is_withheld(void **unused)
{
    static const struct {
        uint64_t lag_max;
        bool sent, sent_by_another, chosen;
    } cases[] = {{3, true, false, true}, {2, true, false, false}, {3, false, false, false}, {3, false, true, true}};
    struct dsdn_batch_builder *builder = dsdn_batch_builder_new();
    struct dsdn_header header = {.sequence = 1, .origin = {.height = 7}};
    struct dsdn_lead_work earlier = {.look = true, .sequence = 1};
    struct dsdn_view batch;
    assert_int_equal(dsdn_batch_builder_finish(builder, &header, &group.keys[0], &batch, NULL), DSDN_OK);
    dsdn_batch_message(batch.bytes, earlier.digest);
    lead(earlier);
    expect_questions(0, DSDN_MEMBER_LOOK, ALL);
    answer(ALL);
    expect_questions(0, DSDN_MEMBER_COMMIT, ALL);
    answer(0x7);
    expect_questions(0, DSDN_MEMBER_SIGN, 0x7);
    const struct message sign = t.members[0].question;
    for (size_t i = 0; i < sizeof cases / sizeof *cases; i++) {
        end(unused);
        begin(unused);
        struct dsdn_stand *held = &t.members[0].stand;
        *held = (struct dsdn_stand){.state = DSDN_STAND_HOLDS, .signed_in = parse(&sign).about, .signers = parse(&sign).body};
        memcpy(held->digest, earlier.digest, 32);
        if (cases[i].sent) held->batch = batch;
        if (cases[i].sent_by_another) {
            t.members[2].stand = *held;
            t.members[2].stand.batch = batch;
        }
        for (uint32_t m = 0; m < N; m++) t.members[m].stand.height = 10;
        lead((struct dsdn_lead_work){.look = true, .sequence = 1, .height = 10, .lag_max = cases[i].lag_max});
        expect_questions(0, DSDN_MEMBER_LOOK, ALL);
        answer(ALL);
        expect_questions(0, DSDN_MEMBER_COMMIT, cases[i].chosen ? ALL : 0xe);
        assert_int_equal(parse(&t.members[1].question).body.len, cases[i].chosen ? batch.len : sizeof genesis);
    }
    dsdn_batch_builder_free(builder);
}

static void a_distant_member_is_waited_for_if_a_near_one_cannot_sign(void **unused)
{
    struct dsdn_lead_out out;
    (void)unused;
    for (uint32_t m = 1; m < N; m++) t.members[m].stand.height = 7;
    lead((struct dsdn_lead_work){.look = true, .sequence = 1, .height = 7});
    for (int round = 0; round < 3; round++) { /* the leader waits for 100, 200 and 400 ms */
        expect_questions(round ? 250 : 0, DSDN_MEMBER_LOOK, ALL);
        answer(0xd);
        t.now_ms += 300;
        assert_false(dsdn_lead_next(t.lead, t.now_ms, &out));
        answer(0x2);
    }
    expect_questions(0, DSDN_MEMBER_COMMIT, 0xe);
}

static void commitments_are_waited_for_two_seconds(void **unused)
{
    (void)unused;
    t.members[0].judges = DSDN_SEAT_WAITS;
    t.members[1].judges = DSDN_SEAT_NO;
    lead((struct dsdn_lead_work){.sequence = 1});
    expect_questions(0, DSDN_MEMBER_COMMIT, ALL);
    answer(ALL);
    expect_questions(100, DSDN_MEMBER_COMMIT, 0x1);
    expect_questions(1900, DSDN_MEMBER_COMMIT, 0);
    expect_questions(100, DSDN_MEMBER_COMMIT, ALL);
    assert_int_equal(parse(&t.members[0].question).about.attempt, 2);
}

static void a_signer_has_a_second_and_is_then_the_last_choice_for_a_minute(void **unused)
{
    (void)unused;
    lead((struct dsdn_lead_work){.sequence = 1});
    expect_questions(0, DSDN_MEMBER_COMMIT, ALL);
    answer(ALL);
    expect_questions(0, DSDN_MEMBER_SIGN, 0x7);
    answer(0x6);
    expect_questions(1000, DSDN_MEMBER_COMMIT, 0xe);
    answer(ALL); /* that of the first one comes too late */
    expect_questions(0, DSDN_MEMBER_SIGN, 0xe);
    answer(0xe);
    assert_int_equal(expect_end(true).attempts, 2);
    assert_true(shunned_after(0, 59999) && !shunned_after(0, 60000));

    for (int others_commit = 0; others_commit < 2; others_commit++) {
        lead((struct dsdn_lead_work){.sequence = 2});
        expect_questions(0, DSDN_MEMBER_COMMIT, ALL);
        answer(others_commit ? ALL : 0x7);
        expect_questions(others_commit ? 0 : 100, DSDN_MEMBER_SIGN, others_commit ? 0xe : 0x7);
        answer(others_commit ? 0xe : 0x7);
        expect_end(true);
    }
}

static void a_commitment_to_an_earlier_attempt_makes_no_signer(void **unused)
{
    (void)unused;
    t.members[2].judges = t.members[3].judges = DSDN_SEAT_NO;
    lead((struct dsdn_lead_work){.sequence = 1});
    expect_questions(0, DSDN_MEMBER_COMMIT, ALL);
    answer(ALL);
    t.members[2].judges = t.members[3].judges = DSDN_SEAT_YES;
    expect_questions(100, DSDN_MEMBER_COMMIT, ALL);
    answer(0xe);
    expect_questions(0, DSDN_MEMBER_SIGN, 0xe);
}

static void a_few_fail_with_one_who_is_then_left_out_for_five_seconds(void **unused)
{
    (void)unused;
    t.members[1].judges = DSDN_SEAT_NO;
    lead((struct dsdn_lead_work){.few = true});
    expect_questions(0, DSDN_MEMBER_COMMIT, 0xb);
    answer(0x3);
    const struct dsdn_lead_end ended = expect_end(false);
    assert_string_equal(ended.why.message, "member 2: its judgement");
    assert_true(shunned_after(1, 4999) && !shunned_after(1, 5000) && !shunned_after(0, 0));

    t.members[0].promises = DSDN_SEAT_NO;
    lead((struct dsdn_lead_work){.few = true, .sequence = 1});
    expect_questions(0, DSDN_MEMBER_COMMIT, 0xd);
    answer(0xd);
    expect_questions(0, DSDN_MEMBER_SIGN, 0xd);
    answer(0x1);
    assert_int_equal(expect_end(false).attempts, 1);
}

enum change { FROM, GENESIS, SUBJECT, ASKER, EPOCH, SEQUENCE, VIEW, ATTEMPT, DIGEST, KIND, LENGTH, KEY, NOTHING };

static struct message changed(const struct message *original, uint32_t place, enum change what)
{
    struct dsdn_member_message m = parse(original);
    if (what == FROM) m.from++;
    m.genesis[31] ^= what == GENESIS;
    if (what == SUBJECT) m.about.subject++;
    if (what == ASKER) m.about.leader--;
    m.about.epoch += what == EPOCH;
    m.about.sequence += what == SEQUENCE;
    m.about.view += what == VIEW;
    m.about.attempt += what == ATTEMPT;
    m.about.digest[31] ^= what == DIGEST;
    m.kind = what == KIND ? DSDN_MEMBER_TAKEN : m.kind;
    m.body.len -= what == LENGTH;
    return signed_by(what == KEY ? (place + 1) % N : place, m);
}

static void a_commitment_counts_only_if_every_field_is_that_of_the_session(void **unused)
{
    for (enum change what = FROM; what <= NOTHING; what++, end(unused), begin(unused)) {
        lead((struct dsdn_lead_work){.sequence = 1});
        expect_questions(0, DSDN_MEMBER_COMMIT, ALL);
        answer(0xc);
        const struct message honest = seat_answer(0, &t.members[0].question), sent = changed(&honest, 0, what);
        dsdn_lead_hear(t.lead, t.members[0].tag, view_of(&sent), t.now_ms);
        expect_questions(0, DSDN_MEMBER_SIGN, what == NOTHING ? 0xd : 0);
    }
}

/* The members 0, 1 and 2 have committed, and their question is SIGN. */
static void reach_signing(void)
{
    lead((struct dsdn_lead_work){.sequence = 1});
    expect_questions(0, DSDN_MEMBER_COMMIT, ALL);
    answer(0x7);
    expect_questions(0, DSDN_MEMBER_SIGN, 0x7);
}

static void only_a_wrong_signature_for_this_very_list_is_a_lie(void **unused)
{
    uint16_t id = 0;
    (void)unused;
    reach_signing();
    const struct dsdn_view sign = view_of(&t.members[0].question);
    struct message partial = seat_answer(0, &t.members[0].question);
    assert_false(dsdn_partial_lies(&group.members, sign, view_of(&partial), &id));
    partial.bytes[DSDN_MEMBER_HEAD_LEN] ^= 1;
    for (enum change what = GENESIS; what <= NOTHING; what++) {
        const struct message shown = changed(&partial, 0, what);
        assert_int_equal(dsdn_partial_lies(&group.members, sign, view_of(&shown), &id), what == NOTHING);
    }
    partial.bytes[DSDN_MEMBER_HEAD_LEN + 63] ^= 1;
    partial = changed(&partial, 0, NOTHING);
    assert_false(dsdn_partial_lies(&group.members, sign, view_of(&partial), &id));
    dsdn_lead_hear(t.lead, t.members[0].tag, view_of(&partial), t.now_ms);
    expect_questions(0, DSDN_MEMBER_COMMIT, 0xe);
}

/* ---- a seat ---- */

static void expect_answer(struct message said, enum dsdn_member_kind kind, const char *reason)
{
    const struct dsdn_member_message m = parse(&said);
    assert_int_equal(m.kind, kind);
    if (!strstr((const char *)m.body.bytes, reason)) fail_msg("'%s' lacks '%s'", m.body.bytes, reason);
}

static struct message answer_to(uint32_t place, struct dsdn_member_message m)
{
    memcpy(m.genesis, genesis, 32);
    const struct message question = signed_by(m.from - 1u, m);
    return seat_answer(place, &question);
}

static void a_seat_answers_only_requests_of_their_own_leader(void **unused)
{
    static const struct {
        enum dsdn_member_kind kind;
        uint8_t subject;
        uint16_t leader;
        const char *reason;
    } cases[] = {
        {DSDN_MEMBER_COMMIT, 0, 4, "does not sign this kind"}, {DSDN_MEMBER_COMMIT, 3, 4, "does not sign this kind"},
        {DSDN_MEMBER_COMMIT, 2, 3, "does not sign this kind"}, {DSDN_MEMBER_LOOK, 2, 4, "not a request"},
        {DSDN_MEMBER_PARTIAL, 1, 4, "not a request"},          {DSDN_MEMBER_SIGN, 1, 4, "no such open session"},
    };
    const struct dsdn_member_message bundles = {.kind = DSDN_MEMBER_BUNDLES, .from = 4, .body = {genesis, 20}};
    (void)unused;
    for (size_t i = 0; i < sizeof cases / sizeof *cases; i++) {
        const struct dsdn_member_message m = {.kind = cases[i].kind, .from = 4, .about = {.subject = cases[i].subject, .leader = cases[i].leader}};
        expect_answer(answer_to(0, m), DSDN_MEMBER_REFUSED, cases[i].reason);
    }
    expect_answer(answer_to(1, bundles), DSDN_MEMBER_REFUSED, "");
    expect_answer(answer_to(0, bundles), DSDN_MEMBER_TAKEN, "");
    assert_int_equal(t.bundle_bytes, 20);
    for (enum change what = GENESIS; what <= EPOCH; what += EPOCH - GENESIS) {
        const struct message question = signed_by(LEADER, (struct dsdn_member_message){.kind = DSDN_MEMBER_BUNDLES, .from = 4, .genesis = {0x9e}});
        const struct message elsewhere = changed(&question, LEADER, what);
        assert_int_equal(seat_answer(0, &elsewhere).len, 0);
    }
}

static void a_seat_signs_only_after_its_promise(void **unused)
{
    struct member *m = &t.members[0];
    (void)unused;
    reach_signing();
    m->code = DSDN_E_IO;
    assert_int_equal(seat_answer(0, &m->question).len, 0);
    m->code = DSDN_OK;
    m->promises = DSDN_SEAT_WAITS;
    expect_answer(seat_answer(0, &m->question), DSDN_MEMBER_WAITS, "its lock");
    m->promises = DSDN_SEAT_YES;
    expect_answer(seat_answer(0, &m->question), DSDN_MEMBER_PARTIAL, "");

    (void)seat_answer(LEADER, &t.members[LEADER].question); /* it commits, but is not listed */
    expect_answer(seat_answer(LEADER, &m->question), DSDN_MEMBER_REFUSED, "lacks this member's commitment");
}

static void a_list_of_signers_is_whole_long_enough_and_ascending(void **unused)
{
    enum { LINE = DSDN_MEMBER_SIGNER_LEN };
    static const struct {
        uint8_t lines[N + 1];
        size_t len;
        int code;
    } cases[] = {
        {{0, 1, 2}, 3 * LINE, DSDN_OK},           {{0, 1}, 2 * LINE, DSDN_E_MALFORMED},    {{0, 1, 2}, 3 * LINE + 1, DSDN_E_MALFORMED},
        {{0, 1, 2}, 5 * LINE, DSDN_E_MALFORMED},  {{0, 2, 1}, 3 * LINE, DSDN_E_AUTHORITY}, {{0, 1, 1}, 3 * LINE, DSDN_E_AUTHORITY},
        {{3, 0, 1, 2}, 4 * LINE, DSDN_E_AUTHORITY},
    };
    struct dsdn_frost_commitment signers[DSDN_FROST_MEMBERS_MAX];
    uint8_t list[(N + 1) * LINE];
    uint32_t cnt;
    (void)unused;
    reach_signing();
    const struct dsdn_member_message sign = parse(&t.members[0].question); /* zeros follow its three lines */
    for (size_t i = 0; i < sizeof cases / sizeof *cases; i++) {
        for (size_t k = 0; k <= N; k++) memcpy(list + k * LINE, sign.body.bytes + cases[i].lines[k] * (size_t)LINE, LINE);
        assert_int_equal(dsdn_signers_read(&group.members, genesis, &sign.about, (struct dsdn_view){list, cases[i].len}, signers, &cnt, NULL), cases[i].code);
    }

    struct dsdn_stand stand = {.signed_in = sign.about, .signers = sign.body};
    assert_true(dsdn_stand_proven(&group.members, genesis, &stand));
    stand.signed_in.view++;
    assert_false(dsdn_stand_proven(&group.members, genesis, &stand));
}

static void a_leader_has_eight_sessions_at_a_seat(void **unused)
{
    struct dsdn_member_message commit = {.kind = DSDN_MEMBER_COMMIT, .from = 4, .about = {.subject = DSDN_SUBJECT_RECEIPT, .leader = 4}};
    (void)unused;
    reach_signing();
    for (uint32_t place = 0; place < 2; place++) {
        for (commit.about.attempt = 0; commit.about.attempt < 7 + place; commit.about.attempt++) answer_to(place, commit);
        answer_to(place, (struct dsdn_member_message){.kind = DSDN_MEMBER_COMMIT, .from = 3, .about = {.subject = DSDN_SUBJECT_RECEIPT, .leader = 3}});
        expect_answer(seat_answer(place, &t.members[place].question), place ? DSDN_MEMBER_REFUSED : DSDN_MEMBER_PARTIAL, "");
    }
}

/* ---- formats ---- */

static void a_message_of_another_version_or_kind_is_not_read(void **unused)
{
    static const uint8_t changes[][2] = {{3, 'X'}, {4, 2}, {5, 0}, {5, DSDN_MEMBER_KINDS}, {7, 1}};
    (void)unused;
    for (size_t i = 0; i < sizeof changes / sizeof *changes; i++) {
        struct message m = signed_by(0, (struct dsdn_member_message){.kind = DSDN_MEMBER_WORD});
        struct dsdn_member_message parsed = parse(&m);
        m.bytes[changes[i][0]] = changes[i][1];
        assert_int_equal(dsdn_member_read(m.bytes, m.len, &parsed, NULL), DSDN_E_MALFORMED);
    }
}

static void a_stand_is_read_only_with_the_batch_that_it_names(void **unused)
{
    enum { AT_STATE = 8, AT_DIGEST = 16, AT_SIGNERS_LEN = 63 };
    static const size_t damaged[] = {AT_STATE, AT_DIGEST, AT_SIGNERS_LEN};
    struct dsdn_batch_builder *builder = dsdn_batch_builder_new();
    struct dsdn_stand stand = {.height = 9, .state = DSDN_STAND_HOLDS, .signed_in = {.leader = 2, .view = 3, .attempt = 4}, .signers = {genesis, 10}}, back;
    const struct dsdn_signing about = {.sequence = 5, .epoch = 6};
    struct dsdn_buffer body = {NULL, 0, 0};
    (void)unused;
    assert_int_equal(dsdn_batch_builder_finish(builder, &(struct dsdn_header){.sequence = 5}, NULL, &stand.batch, NULL), DSDN_OK);
    dsdn_batch_message(stand.batch.bytes, stand.digest);
    assert_int_equal(dsdn_stand_write(&stand, &body, NULL), DSDN_OK);
    const struct dsdn_view bytes = {body.bytes, body.len};
    assert_true(dsdn_stand_read(&about, bytes, &back));
    assert_true(back.heard && back.height == 9 && back.state == DSDN_STAND_HOLDS && back.signers.len == 10 && back.batch.len == stand.batch.len);
    assert_true(back.signed_in.leader == 2 && back.signed_in.view == 3 && back.signed_in.attempt == 4 && back.signed_in.epoch == 6);
    assert_memory_equal(back.signed_in.digest, stand.digest, 32);
    assert_false(dsdn_stand_read(&(struct dsdn_signing){.sequence = 6}, bytes, &back));
    assert_false(dsdn_stand_read(&about, (struct dsdn_view){body.bytes, DSDN_STAND_LEN - 1}, &back));
    for (size_t i = 0; i < sizeof damaged / sizeof *damaged; i++) {
        body.bytes[damaged[i]] ^= 1;
        assert_false(dsdn_stand_read(&about, bytes, &back));
        body.bytes[damaged[i]] ^= 1;
    }
    dsdn_buffer_free(&body);
    dsdn_batch_builder_free(builder);
}

static void turns_double_after_each_round_up_to_eight_slots(void **unused)
{
    static const struct {
        uint64_t passed_ms, ends_ms;
        uint32_t view;
    } cases[] = {{0, 10, 0}, {39, 40, 3}, {40, 60, 4}, {119, 120, 7}, {120, 160, 8}, {280, 360, 12}, {600, 680, 16}};
    (void)unused;
    for (size_t i = 0; i < sizeof cases / sizeof *cases; i++) {
        const struct dsdn_turn turn = dsdn_members_turn(&group.members, 6, 1000, 1000 + cases[i].passed_ms, 10);
        assert_int_equal(turn.view, cases[i].view);
        assert_int_equal(turn.ends_ms, 1000 + cases[i].ends_ms);
    }
    assert_int_equal(dsdn_members_turn(&group.members, 6, 1000, 500, 10).ends_ms, 1010);
}

static void a_share_is_bound_to_its_header_and_limits_the_work_of_a_passphrase(void **unused)
{
    enum { AT_LOCK = 8, AT_INDEX = 10, AT_PASSES = 92, AT_MEMORY = 96, AT_SUM = 172 };
    static const struct {
        uint8_t lock, index;
        uint32_t passes, kib;
        int code;
    } cases[] = {{1, 1, 0, 0, DSDN_OK},       {1, 2, 0, 0, DSDN_E_USAGE},   {3, 1, 0, 0, DSDN_E_FORMAT},      {2, 1, 16, 8, DSDN_E_USAGE},
                 {2, 1, 0, 8, DSDN_E_FORMAT}, {2, 1, 17, 8, DSDN_E_FORMAT}, {2, 1, 1, 1048577, DSDN_E_FORMAT}, {2, 1, 1, 7, DSDN_E_FORMAT}};
    struct dsdn_share_lock lock = {.key = &group.keys[0]};
    struct dsdn_frost_secret_share back;
    uint8_t file[DSDN_SHARE_FILE_LEN];
    uint8_t again[DSDN_SHARE_FILE_LEN];
    (void)unused;
    assert_int_equal(dsdn_share_seal(&group.shares[0], genesis, &lock, file, NULL), DSDN_OK);
    assert_int_equal(dsdn_share_seal(&group.shares[0], genesis, &lock, again, NULL), DSDN_OK);
    assert_memory_not_equal(file + 76, again + 76, 16);   /* the salt */
    assert_memory_not_equal(file + 100, again + 100, 24); /* the nonce */
    for (size_t i = 0; i < sizeof cases / sizeof *cases; i++) {
        file[AT_LOCK] = cases[i].lock;
        file[AT_INDEX] = cases[i].index;
        dsdn_store32(file + AT_PASSES, cases[i].passes);
        dsdn_store32(file + AT_MEMORY, cases[i].kib);
        dsdn_store32(file + AT_SUM, dsdn_crc32c(0, file, AT_SUM));
        lock.passphrase = (struct dsdn_view){genesis, cases[i].lock == 2};
        assert_int_equal(dsdn_share_open(file, sizeof file, &lock, &back, NULL), cases[i].code);
    }
}

/* Every honest seat refuses a list with such a commitment. */
static void a_commitment_that_is_no_point_excludes_its_author(void **state)
{
    (void)state;
    lead((struct dsdn_lead_work){.sequence = 1});
    expect_questions(0, DSDN_MEMBER_COMMIT, ALL);
    struct message m = seat_answer(0, &t.members[0].question);
    memset(m.bytes + DSDN_MEMBER_HEAD_LEN, 0, 32);
    m = signed_by(0, parse(&m));
    dsdn_lead_hear(t.lead, t.members[0].tag, view_of(&m), t.now_ms);
    answer(0xe);
    expect_questions(0, DSDN_MEMBER_SIGN, 0x7);
    answer(0x6);
    expect_questions(0, DSDN_MEMBER_COMMIT, 0xe);
    answer(0xe);
    expect_questions(0, DSDN_MEMBER_SIGN, 0xe);
    answer(0xe);
    expect_end(true);
    assert_true(shunned_after(0, 59999) && !shunned_after(1, 0) && !shunned_after(2, 0));
}

static void a_repeated_or_overlong_answer_does_not_count(void **state)
{
    (void)state;
    lead((struct dsdn_lead_work){.sequence = 1});
    expect_questions(0, DSDN_MEMBER_COMMIT, ALL);
    answer(0x1);
    dsdn_lead_lost(t.lead, t.members[0].tag, t.now_ms);
    answer(0x7);
    expect_questions(0, DSDN_MEMBER_SIGN, 0x7);
    struct message m = seat_answer(0, &t.members[0].question);
    m.len++;
    m = signed_by(0, parse(&m));
    dsdn_lead_hear(t.lead, t.members[0].tag, view_of(&m), t.now_ms);
    expect_questions(0, DSDN_MEMBER_COMMIT, 0xe);
}

static void a_stopped_session_does_not_end_its_successor(void **state)
{
    (void)state;
    lead((struct dsdn_lead_work){.sequence = 1});
    t.now_ms = LIMIT_MS;
    dsdn_lead_stop(t.lead, expect_end(false).id);
    lead((struct dsdn_lead_work){.sequence = 2});
    assert_false(dsdn_lead_ended(t.lead, t.now_ms, &(struct dsdn_lead_end){.id = 0}));
    expect_questions(0, DSDN_MEMBER_COMMIT, ALL);
}

static void a_proven_batch_comes_before_one_with_more_holders(void **state)
{
    (void)state;
    static const struct dsdn_members members = {.cnt = 5};
    struct dsdn_stand stands[5];
    for (int i = 0; i < 5; i++)
        stands[i] = (struct dsdn_stand){.heard = true,
                                        .state = i < 4 ? DSDN_STAND_HOLDS : DSDN_STAND_FREE,
                                        .digest = {(uint8_t)((i + 1) / 2)}};
    assert_int_equal(dsdn_stand_choose(&members, 2, stands, (const bool[5]){false}, genesis, 0), 1);
    assert_int_equal(dsdn_stand_choose(&members, 2, stands, (const bool[5]){[3] = true}, genesis, 0), 3);
}

static void a_wrong_partial_signature_excludes_its_author_without_a_listener(void **state)
{
    (void)state;
    lead((struct dsdn_lead_work){.sequence = 1});
    expect_questions(0, DSDN_MEMBER_COMMIT, ALL);
    answer(ALL);
    expect_questions(0, DSDN_MEMBER_SIGN, 0x7);
    struct message m = seat_answer(2, &t.members[2].question);
    m.bytes[DSDN_MEMBER_HEAD_LEN] ^= 1;
    m = signed_by(2, parse(&m));
    dsdn_lead_hear(t.lead, t.members[2].tag, view_of(&m), t.now_ms);
    answer(0x3);
    expect_questions(0, DSDN_MEMBER_COMMIT, 0xb);
}

static void a_truncated_or_misattributed_stand_does_not_count(void **state)
{
    (void)state;
    enum { SHORT_BODY, SHORT_HEAD, OTHER_MEMBER };
    for (int i = SHORT_BODY; i <= OTHER_MEMBER; i++, end(state), begin(state)) {
        lead((struct dsdn_lead_work){.look = true});
        expect_questions(0, DSDN_MEMBER_LOOK, ALL);
        struct message m = seat_answer(2, &t.members[2].question);
        struct dsdn_member_message changed = parse(&m);
        changed.body.len -= i == SHORT_BODY;
        if (i == OTHER_MEMBER) changed.from = group.members.list[0].id;
        m = signed_by(2, changed);
        if (i == SHORT_HEAD) m.len = DSDN_MEMBER_HEAD_LEN - 1;
        dsdn_lead_hear(t.lead, t.members[2].tag, view_of(&m), t.now_ms);
        answer(0xb);
        expect_questions(0, DSDN_MEMBER_COMMIT, 0);
    }
}

static void shares_of_another_group_key_blame_nobody(void **state)
{
    (void)state;
    static struct group before;
    before = group;
    memcpy(group.members.group_key, group.keys[0].public_key, 32);
    for (int i = 0; i < N; i++) memcpy(group.shares[i].group_key, group.members.group_key, 32);
    lead((struct dsdn_lead_work){.sequence = 1});
    expect_questions(0, DSDN_MEMBER_COMMIT, ALL);
    answer(ALL);
    expect_questions(0, DSDN_MEMBER_SIGN, 0x7);
    answer(0x7);
    group = before;
    assert_int_equal(expect_end(false).why.code, DSDN_E_SIGNATURE);
}

#define TEST(name) cmocka_unit_test_setup_teardown(name, begin, end)

int main(void)
{
    const struct CMUnitTest tests[] = {
        TEST(a_late_member_is_waited_for_a_tenth_of_a_second_unless_it_was_late_before),
        TEST(the_first_batch_needs_every_member),
        TEST(a_member_that_is_not_ready_is_asked_at_growing_intervals),
        TEST(only_members_who_have_read_the_origin_are_asked_to_commit),
        TEST(a_held_batch_comes_first_unless_it_expired_or_is_withheld),
        TEST(a_distant_member_is_waited_for_if_a_near_one_cannot_sign),
        TEST(commitments_are_waited_for_two_seconds),
        TEST(a_withheld_batch_leaves_the_leader_its_own),
        TEST(a_signer_has_a_second_and_is_then_the_last_choice_for_a_minute),
        TEST(a_commitment_to_an_earlier_attempt_makes_no_signer),
        TEST(a_few_fail_with_one_who_is_then_left_out_for_five_seconds),
        TEST(a_commitment_counts_only_if_every_field_is_that_of_the_session),
        TEST(only_a_wrong_signature_for_this_very_list_is_a_lie),
        TEST(a_seat_answers_only_requests_of_their_own_leader),
        TEST(a_seat_signs_only_after_its_promise),
        TEST(a_list_of_signers_is_whole_long_enough_and_ascending),
        TEST(a_leader_has_eight_sessions_at_a_seat),
        TEST(a_message_of_another_version_or_kind_is_not_read),
        TEST(a_stand_is_read_only_with_the_batch_that_it_names),
        TEST(turns_double_after_each_round_up_to_eight_slots),
        TEST(a_share_is_bound_to_its_header_and_limits_the_work_of_a_passphrase),
        cmocka_unit_test_setup_teardown(a_commitment_that_is_no_point_excludes_its_author, begin, end),
        cmocka_unit_test_setup_teardown(a_repeated_or_overlong_answer_does_not_count, begin, end),
        cmocka_unit_test_setup_teardown(a_stopped_session_does_not_end_its_successor, begin, end),
        cmocka_unit_test_setup_teardown(a_proven_batch_comes_before_one_with_more_holders, begin, end),
        cmocka_unit_test_setup_teardown(a_wrong_partial_signature_excludes_its_author_without_a_listener,
                                        begin, end),
        cmocka_unit_test_setup_teardown(a_truncated_or_misattributed_stand_does_not_count, begin, end),
        cmocka_unit_test_setup_teardown(shares_of_another_group_key_blame_nobody, begin, end),
    };
    group_make(&group, N, T);
    return cmocka_run_group_tests(tests, NULL, NULL);
}
