/* link: --wrap=dsdn_journal_open */
/* Members sign together: with one of them away, silent or lying, several signatures at once; whoever lies is
 * convicted by his own words; and nonces are good for one signature, strangers for none. */
#include "tests/support/committee_util.h"

#include "sinks/committee/lead.h"
#include "sinks/committee/record.h"
#include "sinks/committee/seat.h"
#include "sinks/committee/stand.h"
#include "sinks/publish/journal.h"
#include "tests/support/fail_call.h"

enum { N = 4, T = 3, LEADER = 1, LIMIT_MS = 8000 };

static struct group group;
static const uint8_t genesis[32] = {0x9e};

static struct table {
    struct dsdn_seat *seats[N];
    struct dsdn_lead *lead;
    struct dsdn_seat_subject subjects[2];
    enum { GOOD, DEAD, SILENT, LIES, REFUSES } member[N]; /* SILENT: from the moment on when it is to sign */
    uint64_t now;
    uint32_t signed_cnt; /* promises */
    uint16_t lied;
    struct dsdn_buffer sign, partial; /* that prove it */
} table;

/* A receipt is good when it does not begin with 0. */
static int judge(void *self, const struct dsdn_member_message *ask, uint64_t time_ms,
                 enum dsdn_seat_word *word, struct dsdn_error *why)
{
    (void)self, (void)time_ms;
    *word = ask->body.len && ask->body.bytes[0] ? DSDN_SEAT_YES : DSDN_SEAT_NO;
    if (*word == DSDN_SEAT_NO) dsdn_fail(why, DSDN_E_CHAIN, "this receipt is of nothing");
    return 0;
}

static int promise(void *self, const struct dsdn_member_message *ask, uint64_t time_ms,
                   enum dsdn_seat_word *word, struct dsdn_error *why)
{
    (void)self, (void)ask, (void)time_ms, (void)why;
    table.signed_cnt++;
    *word = DSDN_SEAT_YES;
    return 0;
}

static void on_lie(void *self, uint16_t id, struct dsdn_view sign, struct dsdn_view partial)
{
    (void)self;
    table.lied = id;
    table.sign.len = table.partial.len = 0;
    assert_int_equal(dsdn_buffer_add(&table.sign, sign.bytes, sign.len, NULL), 0);
    assert_int_equal(dsdn_buffer_add(&table.partial, partial.bytes, partial.len, NULL), 0);
}

static void sit_down(void)
{
    memset(&table, 0, sizeof table);
    table.subjects[1] = (struct dsdn_seat_subject){.judge = judge, .promise = promise};
    for (uint32_t i = 0; i < N; i++) {
        struct dsdn_seat_options o = {.genesis = genesis,
                                      .key = &group.keys[i],
                                      .share = &group.shares[i],
                                      .subjects = table.subjects,
                                      .subject_cnt = 2};
        table.seats[i] = dsdn_seat_new(&o);
        assert_non_null(table.seats[i]);
    }
    struct dsdn_lead_options o = {
        .genesis = genesis, .key = &group.keys[LEADER], .lied = on_lie};
    table.lead = dsdn_lead_new(&o);
    assert_non_null(table.lead);
}

static void stand_up(void)
{
    for (uint32_t i = 0; i < N; i++) dsdn_seat_free(table.seats[i]);
    dsdn_lead_free(table.lead);
    dsdn_buffer_free(&table.sign);
    dsdn_buffer_free(&table.partial);
}

static uint32_t begin(uint8_t receipt)
{
    static uint64_t number;
    struct dsdn_lead_work work = {.subject = DSDN_SUBJECT_RECEIPT,
                                  .sequence = ++number,
                                  .digest = {receipt, 1},
                                  .body = {&receipt, 1},
                                  .until_ms = table.now + LIMIT_MS};
    uint32_t id;
    assert_int_equal(dsdn_lead_begin(table.lead, &group.members, &work, table.now, &id, NULL), 0);
    return id;
}

/* Hands a question to a seat, and its answer back, as this member does it. */
static void deliver(const struct dsdn_lead_out *out)
{
    struct dsdn_buffer ask = {NULL, 0, 0}, answer = {NULL, 0, 0};
    struct dsdn_member_message m;
    uint32_t i = out->member;
    uint64_t tag = out->tag;
    assert_int_equal(dsdn_buffer_add(&ask, out->head.bytes, out->head.len, NULL), 0);
    if (out->body.len) assert_int_equal(dsdn_buffer_add(&ask, out->body.bytes, out->body.len, NULL), 0);
    bool signs = ask.bytes[5] == DSDN_MEMBER_SIGN;
    if (table.member[i] == DEAD || (table.member[i] == REFUSES && signs)) {
        dsdn_lead_lost(table.lead, tag, table.now);
    } else if (table.member[i] != SILENT || !signs) {
        assert_int_equal(dsdn_seat_hear(table.seats[i], &group.members,
                                        (struct dsdn_view){ask.bytes, ask.len}, 0, &answer, NULL),
                         0);
        assert_true(answer.len != 0);
        if (table.member[i] == LIES && signs) {
            answer.bytes[DSDN_MEMBER_HEAD_LEN] ^= 1;
            assert_int_equal(dsdn_member_read(answer.bytes, answer.len, &m, NULL), 0);
            dsdn_member_write(&m, &group.keys[i], answer.bytes);
        }
        dsdn_lead_hear(table.lead, tag, (struct dsdn_view){answer.bytes, answer.len}, table.now);
    }
    dsdn_buffer_free(&ask);
    dsdn_buffer_free(&answer);
}

/* Goes on until `cnt` sessions have ended; returns how many with a signature. */
static uint32_t finish(uint32_t cnt, struct dsdn_lead_end *end)
{
    uint32_t good = 0;
    struct dsdn_lead_out out;
    for (uint32_t over = 0; over < cnt; table.now += 10) {
        assert_true(table.now < 100 * LIMIT_MS);
        while (dsdn_lead_next(table.lead, table.now, &out)) deliver(&out);
        for (; dsdn_lead_ended(table.lead, table.now, end); over++) {
            good += end->good;
            if (end->good)
                assert_true(dsdn_verify(NULL, group.members.group_key, end->work.digest, end->signature));
        }
    }
    return good;
}

static void with_one_that_fails(void **state)
{
    struct dsdn_lead_end end;
    (void)state;
    for (int how = GOOD; how <= REFUSES; how++) {
        sit_down();
        table.member[2] = how;
        for (uint8_t i = 1; i <= 5; i++) begin(i); /* at once */
        assert_int_equal(finish(5, &end), 5);
        assert_int_equal(table.lied, how == LIES ? group.members.list[2].id : 0);
        /* Who failed once does not delay the next one. */
        uint64_t before = table.now;
        begin(9);
        assert_int_equal(finish(1, &end), 1);
        assert_true(table.now - before <= 20);
        stand_up();
    }
}

static void a_lie_is_proven(void **state)
{
    struct dsdn_lead_end end;
    uint16_t id = 0;
    (void)state;
    sit_down();
    table.member[2] = LIES;
    begin(1);
    assert_int_equal(finish(1, &end), 1);
    struct dsdn_view sign = {table.sign.bytes, table.sign.len},
                     partial = {table.partial.bytes, table.partial.len};
    assert_true(dsdn_partial_lies(&group.members, sign, partial, &id));
    assert_int_equal(id, group.members.list[2].id);
    /* Nobody else can make such a proof: every byte of it is signed. */
    for (size_t i = 0; i < partial.len; i += 7) {
        table.partial.bytes[i] ^= 1;
        assert_false(dsdn_partial_lies(&group.members, sign, partial, &id));
        table.partial.bytes[i] ^= 1;
    }
    for (size_t i = 0; i < sign.len; i += 13) {
        table.sign.bytes[i] ^= 1;
        assert_false(dsdn_partial_lies(&group.members, sign, partial, &id));
        table.sign.bytes[i] ^= 1;
    }
    stand_up();
}

static void too_few(void **state)
{
    struct dsdn_lead_end end;
    (void)state;
    sit_down();
    table.member[0] = table.member[2] = DEAD;
    begin(1);
    assert_int_equal(finish(1, &end), 0);
    assert_int_equal(end.why.code, DSDN_E_AGAIN);
    table.member[0] = GOOD; /* and it goes on */
    begin(2);
    assert_int_equal(finish(1, &end), 1);
    begin(0);
    assert_int_equal(finish(1, &end), 0);
    assert_non_null(strstr(end.why.message, "of nothing"));
    stand_up();
}

/* A question of the leader for one seat. */
static void ask(enum dsdn_member_kind kind, uint32_t attempt, struct dsdn_view body, uint32_t seat,
                struct dsdn_buffer *answer)
{
    struct dsdn_member_message m = {.kind = kind,
                                    .from = group.members.list[LEADER].id,
                                    .about = {.subject = DSDN_SUBJECT_RECEIPT,
                                              .leader = group.members.list[LEADER].id,
                                              .attempt = attempt,
                                              .digest = {1}},
                                    .body = body};
    struct dsdn_buffer all = {NULL, 0, 0};
    uint8_t head[DSDN_MEMBER_HEAD_LEN];
    memcpy(m.genesis, genesis, 32);
    dsdn_member_write(&m, &group.keys[LEADER], head);
    assert_int_equal(dsdn_buffer_add(&all, head, sizeof head, NULL), 0);
    assert_int_equal(dsdn_buffer_add(&all, body.bytes, body.len, NULL), 0);
    assert_int_equal(dsdn_seat_hear(table.seats[seat], &group.members, (struct dsdn_view){all.bytes, all.len},
                                    0, answer, NULL),
                     0);
    dsdn_buffer_free(&all);
}

static void nonces_are_used_once(void **state)
{
    const uint8_t receipt = 1;
    const struct dsdn_view body = {&receipt, 1};
    struct dsdn_buffer answers[N] = {{NULL, 0, 0}}, again = {NULL, 0, 0};
    uint8_t list[T * DSDN_MEMBER_SIGNER_LEN], other[64];
    (void)state;
    sit_down();
    for (uint32_t i = 0; i < T; i++) {
        ask(DSDN_MEMBER_COMMIT, 1, body, i, &answers[i]);
        assert_int_equal(answers[i].bytes[5], DSDN_MEMBER_COMMITTED);
        uint8_t *line = list + i * DSDN_MEMBER_SIGNER_LEN;
        dsdn_store16(line, group.members.list[i].id);
        memcpy(line + 2, answers[i].bytes + DSDN_MEMBER_HEAD_LEN, 64);
        memcpy(line + 66, answers[i].bytes + DSDN_MEMBER_HEAD_LEN - 64, 64);
    }
    /* The same question has the same answer; another session has other nonces. */
    ask(DSDN_MEMBER_COMMIT, 1, body, 0, &again);
    assert_memory_equal(again.bytes, answers[0].bytes, again.len);
    ask(DSDN_MEMBER_COMMIT, 2, body, 0, &again);
    memcpy(other, again.bytes + DSDN_MEMBER_HEAD_LEN, 64);
    assert_memory_not_equal(other, list + 2, 64);
    /* Nothing is signed with a list that somebody changed, or with a member's words for another session. */
    list[2 * DSDN_MEMBER_SIGNER_LEN + 10] ^= 1;
    ask(DSDN_MEMBER_SIGN, 1, (struct dsdn_view){list, sizeof list}, 0, &again);
    assert_int_equal(again.bytes[5], DSDN_MEMBER_REFUSED);
    list[2 * DSDN_MEMBER_SIGNER_LEN + 10] ^= 1;
    ask(DSDN_MEMBER_SIGN, 2, (struct dsdn_view){list, sizeof list}, 0, &again);
    assert_int_equal(again.bytes[5], DSDN_MEMBER_REFUSED);
    assert_int_equal(table.signed_cnt, 0);
    ask(DSDN_MEMBER_SIGN, 1, (struct dsdn_view){list, sizeof list}, 0, &again);
    assert_int_equal(again.bytes[5], DSDN_MEMBER_PARTIAL);
    ask(DSDN_MEMBER_SIGN, 1, (struct dsdn_view){list, sizeof list}, 0, &again);
    assert_int_equal(again.bytes[5], DSDN_MEMBER_REFUSED);
    assert_int_equal(table.signed_cnt, 1);
    /* A seat that was started anew, or from a copy, knows no nonces of before. */
    struct dsdn_seat_options o = {.genesis = genesis,
                                  .key = &group.keys[1],
                                  .share = &group.shares[1],
                                  .subjects = table.subjects,
                                  .subject_cnt = 2};
    dsdn_seat_free(table.seats[1]);
    table.seats[1] = dsdn_seat_new(&o);
    ask(DSDN_MEMBER_SIGN, 1, (struct dsdn_view){list, sizeof list}, 1, &again);
    assert_int_equal(again.bytes[5], DSDN_MEMBER_REFUSED);
    /* One leader's many sessions take each other's place, and nobody else's. */
    for (uint32_t i = 3; i < 40; i++) ask(DSDN_MEMBER_COMMIT, i, body, 2, &again);
    ask(DSDN_MEMBER_SIGN, 1, (struct dsdn_view){list, sizeof list}, 2, &again);
    assert_int_equal(again.bytes[5], DSDN_MEMBER_REFUSED);
    for (uint32_t i = 0; i < N; i++) dsdn_buffer_free(&answers[i]);
    dsdn_buffer_free(&again);
    stand_up();
}

/* Who is no member gets nothing, whatever he sends. */
static void strangers(void **state)
{
    struct dsdn_buffer answer = {NULL, 0, 0};
    struct dsdn_lead_out out;
    uint8_t bytes[400];
    (void)state;
    sit_down();
    begin(1);
    assert_true(dsdn_lead_next(table.lead, table.now, &out));
    size_t len = out.head.len + out.body.len;
    memcpy(bytes, out.head.bytes, out.head.len);
    memcpy(bytes + out.head.len, out.body.bytes, out.body.len);
    for (size_t i = 0; i < len; i++) {
        bytes[i] ^= 0x20;
        assert_int_equal(
            dsdn_seat_hear(table.seats[0], &group.members, (struct dsdn_view){bytes, len}, 0, &answer, NULL),
            0);
        assert_int_equal(answer.len, 0);
        bytes[i] ^= 0x20;
        assert_int_equal(
            dsdn_seat_hear(table.seats[0], &group.members, (struct dsdn_view){bytes, i}, 0, &answer, NULL),
            0);
        assert_int_equal(answer.len, 0);
    }
    assert_int_equal(
        dsdn_seat_hear(table.seats[0], &group.members, (struct dsdn_view){bytes, len}, 0, &answer, NULL), 0);
    assert_true(answer.len != 0);
    dsdn_buffer_free(&answer);
    stand_up();
}

/* ---- which batch comes first ---- */

static void choices(void **state)
{
    enum {
        FREE = DSDN_STAND_FREE,
        WAY = DSDN_STAND_UNDER_WAY,
        HOLDS = DSDN_STAND_HOLDS,
        GONE = 9,
        OWN = DSDN_STAND_OWN,
        NONE = DSDN_STAND_NONE
    };
    static const struct {
        struct {
            int state;
            uint8_t digest;
            uint32_t proven; /* view + 1; 0: not */
        } members[N];
        int choice;
    } cases[] = {
        {{{FREE, 0, 0}, {FREE, 0, 0}, {FREE, 0, 0}, {FREE, 0, 0}}, OWN},
        {{{FREE, 0, 0}, {FREE, 0, 0}, {FREE, 0, 0}, {GONE, 0, 0}}, OWN},
        {{{FREE, 0, 0}, {FREE, 0, 0}, {GONE, 0, 0}, {GONE, 0, 0}}, NONE},
        /* What somebody may have signed with enough others comes first, even where enough are free. */
        {{{FREE, 0, 0}, {HOLDS, 5, 1}, {FREE, 0, 0}, {FREE, 0, 0}}, 1},
        {{{FREE, 0, 0}, {HOLDS, 5, 1}, {FREE, 0, 0}, {HOLDS, 6, 3}}, 3},
        /* What nobody can prove comes first only where it has to. */
        {{{FREE, 0, 0}, {HOLDS, 5, 0}, {FREE, 0, 0}, {FREE, 0, 0}}, OWN},
        {{{FREE, 0, 0}, {HOLDS, 5, 0}, {FREE, 0, 0}, {GONE, 0, 0}}, 1},
        {{{HOLDS, 5, 0}, {HOLDS, 5, 0}, {HOLDS, 5, 0}, {HOLDS, 5, 0}}, 0},
        /* The leader's own, which it signed before. */
        {{{HOLDS, 1, 0}, {FREE, 0, 0}, {FREE, 0, 0}, {GONE, 0, 0}}, OWN},
        {{{HOLDS, 1, 1}, {HOLDS, 1, 1}, {HOLDS, 1, 1}, {GONE, 0, 0}}, OWN},
        /* Another leader is posting it. */
        {{{WAY, 5, 1}, {WAY, 5, 1}, {WAY, 5, 1}, {FREE, 0, 0}}, NONE},
        {{{HOLDS, 5, 1}, {HOLDS, 6, 1}, {FREE, 0, 0}, {GONE, 0, 0}}, NONE},
    };
    const uint8_t own[32] = {1};
    (void)state;
    for (size_t i = 0; i < sizeof cases / sizeof *cases; i++) {
        struct dsdn_stand stands[N] = {{.heard = false}};
        bool proven[N];
        for (uint32_t k = 0; k < N; k++) {
            stands[k] = (struct dsdn_stand){.heard = cases[i].members[k].state != GONE,
                                            .height = 100,
                                            .state = cases[i].members[k].state == GONE
                                                         ? 0
                                                         : (enum dsdn_stand_state)cases[i].members[k].state,
                                            .digest = {cases[i].members[k].digest},
                                            .signed_in = {.view = cases[i].members[k].proven - 1}};
            proven[k] = cases[i].members[k].proven != 0;
        }
        int choice = dsdn_stand_choose(&group.members, T, stands, proven, own, 100);
        if (choice != cases[i].choice) fail_msg("case %zu: %d, not %d", i, choice, cases[i].choice);
        if (choice == OWN && cases[i].members[3].state == FREE && !cases[i].members[1].digest)
            assert_int_equal(dsdn_stand_choose(&group.members, T, stands, proven, own, 101),
                             NONE); /* not read so far */
    }
}

static struct dsdn_stand told[N]; /* what each member answers to LOOK */

static int look(void *self, const struct dsdn_member_message *ask, uint64_t time_ms, struct dsdn_buffer *body, enum dsdn_seat_word *word,
                struct dsdn_error *why)
{
    (void)ask, (void)time_ms;
    *word = DSDN_SEAT_YES;
    return dsdn_stand_write(self, body, why);
}

/* The members have not read as far as the leader's own batch needs, and hold an older one, which only one of them sends. */
static void a_held_batch_is_signed_with_its_own_origin(void **state)
{
    struct dsdn_batch_builder *builder = dsdn_batch_builder_new();
    struct dsdn_header header = {.sequence = 5, .origin.height = 50};
    struct dsdn_seat_subject subjects[N];
    struct dsdn_lead_end end;
    struct dsdn_view held;
    uint32_t id;
    (void)state;
    assert_int_equal(dsdn_batch_builder_finish(builder, &header, NULL, &held, NULL), 0);
    sit_down();
    for (uint32_t i = 0; i < N; i++) {
        told[i] = (struct dsdn_stand){.height = 50, .state = DSDN_STAND_HOLDS, .batch = {held.bytes, i == 2 ? held.len : 0}};
        dsdn_batch_message(held.bytes, told[i].digest);
        subjects[i] = (struct dsdn_seat_subject){look, judge, promise, &told[i]};
        dsdn_seat_free(table.seats[i]);
        table.seats[i] = dsdn_seat_new(&(struct dsdn_seat_options){
            .genesis = genesis, .key = &group.keys[i], .share = &group.shares[i], .subjects = &subjects[i], .subject_cnt = 1});
    }
    const struct dsdn_lead_work own = {
        .subject = DSDN_SUBJECT_BATCH, .sequence = 5, .digest = {1}, .body = {genesis, 32}, .look = true,
        .height = 100, .lag_max = 100, .until_ms = LIMIT_MS};
    assert_int_equal(dsdn_lead_begin(table.lead, &group.members, &own, 0, &id, NULL), 0);
    assert_int_equal(finish(1, &end), 1);
    assert_memory_equal(end.work.digest, told[0].digest, 32);
    assert_int_equal(end.work.height, 50);
    stand_up();
    dsdn_batch_builder_free(builder);
}

static void a_stopped_session_frees_its_place_and_takes_no_late_answer(void **state)
{
    struct dsdn_lead_work work = {.subject = DSDN_SUBJECT_RECEIPT, .body = {genesis, 1}, .until_ms = LIMIT_MS};
    uint32_t ids[DSDN_LEAD_SESSIONS], id;
    struct dsdn_lead_out out;
    struct dsdn_lead_end end;
    (void)state;
    sit_down();
    for (uint32_t i = 0; i < DSDN_LEAD_SESSIONS; i++) ids[i] = begin(1);
    assert_int_equal(dsdn_lead_begin(table.lead, &group.members, &work, 0, &id, NULL), DSDN_E_AGAIN);
    assert_true(dsdn_lead_next(table.lead, 0, &out));
    const uint64_t old_tag = out.tag;
    for (uint32_t i = 0; i < DSDN_LEAD_SESSIONS; i++) dsdn_lead_stop(table.lead, ids[i]);
    assert_false(dsdn_lead_next(table.lead, 0, &out) || dsdn_lead_ended(table.lead, 0, &end));
    table.member[0] = DEAD; /* all others are needed */
    id = begin(2);
    assert_true(dsdn_lead_next(table.lead, 0, &out));
    dsdn_lead_lost(table.lead, old_tag, 0);
    deliver(&out);
    assert_int_equal(finish(1, &end), 1);
    assert_true(end.id == id && end.attempts == 1);
    stand_up();
}

static void who_failed_is_not_among_the_few_for_a_minute(void **state)
{
    struct dsdn_members few;
    struct dsdn_lead_end end;
    (void)state;
    sit_down();
    table.member[2] = LIES;
    begin(1);
    assert_int_equal(finish(1, &end), 1);
    for (uint64_t now = 59000; now <= 61000; now += 2000) {
        dsdn_lead_few(table.lead, &group.members, now, &few);
        assert_int_equal(few.cnt, T);
        assert_int_equal(few.list[0].id, group.members.list[LEADER].id);
        assert_int_equal(few.list[1].id, group.members.list[now < 60000 ? 3 : 2].id);
        assert_int_equal(few.list[2].id, group.members.list[now < 60000 ? 0 : 3].id);
    }
    stand_up();
}

/* Everybody knows whose turn it is, and it comes round. */
static void turns(void **state)
{
    uint32_t seen = 0, view = 0;
    (void)state;
    for (uint64_t now = 900; now < 200000; now += 100) {
        struct dsdn_turn turn = dsdn_members_turn(&group.members, 6, 1000, now, 1000);
        assert_true(turn.view == view || turn.view == view + 1);
        assert_int_equal(turn.leader, (6 + turn.view) % N);
        assert_true(turn.ends_ms > now && turn.ends_ms <= now + 8000);
        assert_int_equal(dsdn_members_turn(&group.members, 6, 1000, turn.ends_ms, 1000).view, turn.view + 1);
        if (now == 4900) assert_int_equal(turn.view, 3);
        view = turn.view;
        seen |= 1u << turn.leader;
    }
    assert_int_equal(seen, 15);
}

static off_t size_of(const char *path)
{
    struct stat status;
    return stat(path, &status) ? -1 : status.st_size;
}

/* What members signed is kept, within its bound; of a batch the header is enough; damage is put aside. */
static void the_record(void **state)
{
    struct path dir = scratch_make(), file = dir, old, damaged;
    struct dsdn_member_record *record;
    struct dsdn_lead_end end;
    static const uint8_t long_batch[1 << 20];
    struct dsdn_member_message m = {.kind = DSDN_MEMBER_COMMIT,
                                    .about = {.subject = DSDN_SUBJECT_BATCH},
                                    .body = {long_batch, sizeof long_batch}};
    const struct dsdn_view none = {NULL, 0};
    uint8_t head[DSDN_MEMBER_HEAD_LEN];
    (void)state;
    strcat(file.text, "/record");
    old = damaged = file;
    strcat(old.text, ".old");
    strcat(damaged.text, ".damaged");
    sit_down();
    table.member[2] = LIES;
    begin(1);
    assert_int_equal(finish(1, &end), 1);
    const struct dsdn_view partial = {table.partial.bytes, table.partial.len};
    assert_int_equal(dsdn_member_record_open(file.text, genesis, 40000, &record, NULL), 0);
    off_t empty = size_of(file.text);
    dsdn_member_write(&m, &group.keys[0], head);
    dsdn_member_record_add(record, (struct dsdn_view){head, sizeof head}, m.body);
    assert_int_equal(size_of(file.text), empty + 20 + DSDN_MEMBER_HEAD_LEN + DSDN_HEADER_LEN);
    m.kind = DSDN_MEMBER_LOOK;
    dsdn_member_write(&m, &group.keys[0], head);
    dsdn_member_record_add(record, (struct dsdn_view){head, sizeof head}, none);
    dsdn_member_record_add(record, (struct dsdn_view){head, 100}, none);
    assert_int_equal(size_of(file.text), empty + 20 + DSDN_MEMBER_HEAD_LEN + DSDN_HEADER_LEN);
    for (int i = 0; i < 300; i++) dsdn_member_record_add(record, partial, none);
    dsdn_member_record_close(record);
    assert_in_range(size_of(file.text), empty, 21000);
    assert_in_range(size_of(old.text), 20000, 21000);

    assert_int_equal(dsdn_member_record_open(file.text, genesis, 40000, &record, NULL), 0);
    dsdn_member_record_add(record, partial, none); /* says that what was there is durable */
    dsdn_member_record_close(record);
    int fd = open(file.text, O_WRONLY);
    assert_int_equal(pwrite(fd, "?", 1, empty + 30), 1);
    close(fd);
    assert_int_equal(dsdn_member_record_open(file.text, genesis, 40000, &record, NULL), 0);
    dsdn_member_record_close(record);
    assert_int_equal(size_of(file.text), empty);
    assert_true(size_of(damaged.text) > empty);
    stand_up();
    scratch_remove(&dir);
}

FAILS(dsdn_journal_open,
      (const struct dsdn_journal_options *o, struct dsdn_journal **j, bool *created, uint64_t *cut, ERROR),
      (o, j, created, cut, why))

static void the_record_continues_after_a_failed_rotation(void **state)
{
    const struct path dir = scratch_make(), file = sub(&dir, "record");
    struct dsdn_member_record *record;
    uint8_t head[DSDN_MEMBER_HEAD_LEN];
    (void)state;
    dsdn_member_write(&(struct dsdn_member_message){.kind = DSDN_MEMBER_SIGN}, &group.keys[0], head);
    assert_int_equal(dsdn_member_record_open(file.text, genesis, 400, &record, NULL), 0);
    fail_call(1, DSDN_E_NO_SPACE);
    for (int i = 0; i < 3; i++)
        dsdn_member_record_add(record, (struct dsdn_view){head, sizeof head}, (struct dsdn_view){NULL, 0});
    dsdn_member_record_close(record);
    assert_true(call_failed());
    assert_int_equal(size_of(file.text), DSDN_JOURNAL_HEADER_LEN + DSDN_JOURNAL_RECORD_LEN + sizeof head);
    scratch_remove(&dir);
}

/* A leader must not be able to blame a member for the answer to an invalid request. */
static void a_lie_needs_a_valid_signing_request(void **state)
{
    (void)state;
    enum { INTACT, KIND, STRANGER, UNKNOWN_SIGNER, LIST, CASES };
    struct dsdn_lead_end end;
    struct dsdn_member_message request, reply;
    uint16_t id;
    for (int i = INTACT; i < CASES; i++, stand_up()) {
        sit_down();
        table.member[2] = LIES;
        begin(1);
        assert_int_equal(finish(1, &end), 1);
        const struct dsdn_view sign = {table.sign.bytes, table.sign.len},
                               partial = {table.partial.bytes, table.partial.len};
        assert_false(dsdn_member_read(sign.bytes, sign.len, &request, NULL));
        assert_false(dsdn_member_read(partial.bytes, partial.len, &reply, NULL));
        if (i == KIND) request.kind = DSDN_MEMBER_COMMIT;
        if (i == STRANGER) request.from = 999;
        if (i == UNKNOWN_SIGNER) reply.from = 999;
        table.sign.bytes[sign.len - 40] ^= i == LIST;
        dsdn_member_write(&request, &group.keys[LEADER], table.sign.bytes);
        memcpy(table.partial.bytes + partial.len - 32, sign.bytes + 100, 32);
        dsdn_member_write(&reply, &group.keys[2], table.partial.bytes);
        assert_int_equal(dsdn_partial_lies(&group.members, sign, partial, &id), i == INTACT);
    }
}

/* Asks a committee of epoch 1, whose members 1 to 9 share a key.  Returns the start of the nonce; 0: none. */
static uint64_t nonce_for(uint16_t from, struct dsdn_signing about)
{
    struct dsdn_members members = {.epoch = 1, .cnt = 9};
    struct dsdn_buffer answer = {NULL, 0, 0};
    uint8_t bytes[DSDN_MEMBER_HEAD_LEN + 1] = {[DSDN_MEMBER_HEAD_LEN] = 1};
    struct dsdn_member_message m = {
        .kind = DSDN_MEMBER_COMMIT, .from = from, .about = about, .body = {bytes + DSDN_MEMBER_HEAD_LEN, 1}};
    for (uint32_t i = 0; i < members.cnt; i++) {
        members.list[i] = group.members.list[0];
        members.list[i].id = (uint16_t)(i + 1);
    }
    m.about.subject = DSDN_SUBJECT_RECEIPT;
    memcpy(m.genesis, genesis, 32);
    dsdn_member_write(&m, &group.keys[0], bytes);
    assert_false(
        dsdn_seat_hear(table.seats[0], &members, (struct dsdn_view){bytes, sizeof bytes}, 0, &answer, NULL));
    bool committed = answer.len && answer.bytes[5] == DSDN_MEMBER_COMMITTED;
    uint64_t nonce = committed ? dsdn_load64(answer.bytes + DSDN_MEMBER_HEAD_LEN) : 0;
    dsdn_buffer_free(&answer);
    return nonce;
}

static uint64_t nonce_of_session(uint32_t number)
{
    const uint16_t leader = (uint16_t)(1 + number / 8);
    return nonce_for(leader, (struct dsdn_signing){.leader = leader, .epoch = 1, .attempt = number});
}

static void the_oldest_of_64_sessions_makes_room(void **state)
{
    (void)state;
    uint64_t nonces[65];
    sit_down();
    for (uint32_t i = 0; i < 65; i++) nonces[i] = nonce_of_session(i);
    assert_false(nonce_for(1, (struct dsdn_signing){.leader = 2, .epoch = 1}));
    assert_false(nonce_for(1, (struct dsdn_signing){.leader = 1, .epoch = 0}));
    for (uint32_t i = 65; i--;) assert_int_equal(nonce_of_session(i) == nonces[i], i > 0);
    stand_up();
}

int main(void)
{
    group_make(&group, N, T);
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(with_one_that_fails),
        cmocka_unit_test(a_lie_is_proven),
        cmocka_unit_test(too_few),
        cmocka_unit_test(nonces_are_used_once),
        cmocka_unit_test(strangers),
        cmocka_unit_test(choices),
        cmocka_unit_test(a_held_batch_is_signed_with_its_own_origin),
        cmocka_unit_test(a_stopped_session_frees_its_place_and_takes_no_late_answer),
        cmocka_unit_test(who_failed_is_not_among_the_few_for_a_minute),
        cmocka_unit_test(turns),
        cmocka_unit_test(the_record),
        cmocka_unit_test(the_record_continues_after_a_failed_rotation),
        cmocka_unit_test(a_lie_needs_a_valid_signing_request),
        cmocka_unit_test(the_oldest_of_64_sessions_makes_room)};
    return cmocka_run_group_tests(tests, NULL, NULL);
}
