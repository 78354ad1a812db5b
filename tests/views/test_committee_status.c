/* The committee by time: which epoch may sign, the phase, what remains of the epoch, and the status and stake of members. */
#include "tests/support/rent_util.h"

#include "roles/committee/committee.h"
#include "roles/committee/epoch.h"
#include "roles/committee/queries.h"
#include "views/network/committee.h"

#include <jansson.h>

enum { PENDING, ACTIVE, HANDING_OFF, REPLACED }; /* column `state` of table committee */
enum { START = 10000, LENGTH = 6000, END = START + LENGTH, HANDOFF = 17000, HANDOFF_END = 18000, SEATS = 2, FIRST_MEMBER = 8 };

static struct chain chain;

/* Epoch 1 has the members 8 and 9, and epoch 2 has 10 and 11.  The first seat of each is backed by ALICE, the second by BOB. */
static void committee_put(uint64_t epoch, uint8_t state, uint64_t from_ms, uint64_t until_ms)
{
    struct dsdn_state *s = chain_state(&chain);
    uint8_t key[10] = {0};
    dsdn_committee_erase(s, epoch);
    dsdn_state_settle(s);
    assert_int_equal(dsdn_table_reserve(&s->tables[dsdn_sys_TABLE_committee], 1, NULL), 0);
    assert_int_equal(dsdn_table_reserve(&s->tables[dsdn_sys_TABLE_committee_member], SEATS, NULL), 0);
    dsdn_store64_be(key, epoch);
    struct dsdn_sys_row_committee *row = dsdn_sys_committee_edit(s, dsdn_sys_committee_insert(s, key));
    row->threshold = SEATS;
    row->state = state;
    row->handoff_start = from_ms;
    row->handoff_end = until_ms;
    for (; key[9] < SEATS; key[9]++) {
        struct dsdn_sys_row_committee_member *seat = dsdn_sys_committee_member_edit(s, dsdn_sys_committee_member_insert(s, key));
        memcpy(seat->coordinator_id, key_bytes(&chain, FIRST_MEMBER + SEATS * ((int)epoch - 1) + key[9]), 32);
        memcpy(seat->validator_id, key_bytes(&chain, ALICE + key[9]), 32);
    }
    dsdn_state_settle(s);
}

enum stage { ALONE, FORMED, ANNOUNCED, TAKEN_OVER };

static void go_to(enum stage stage)
{
    dsdn_sys_head_edit(chain_state(&chain), 0)->authority_epoch = stage == TAKEN_OVER ? 2 : 1;
    committee_put(1, stage == TAKEN_OVER ? REPLACED : ACTIVE, START, START + 1000);
    dsdn_committee_erase(chain_state(&chain), 2);
    if (stage == FORMED) committee_put(2, PENDING, 0, 0);
    if (stage > FORMED) committee_put(2, stage == TAKEN_OVER ? ACTIVE : HANDING_OFF, HANDOFF, HANDOFF_END);
    dsdn_state_settle(chain_state(&chain));
}

static int begin(void **unused)
{
    (void)unused;
    rent_open(&chain, (struct chain_options){.version = 5});
    gives(OK, chain_deposit(&chain, ALICE, key_bytes(&chain, ALICE), 2, 7 * TOKEN));
    chain_set(&chain, "rotation", 1);
    chain_set(&chain, "committee_epoch_ms", LENGTH);
    chain.unchecked = true;
    return 0;
}

static int end(void **unused)
{
    (void)unused;
    chain_close(&chain);
    return 0;
}

static void queries_by_time(void **unused)
{
    static const struct {
        enum stage stage;
        uint64_t time_ms;
        enum dsdn_epoch_phase phase;
        uint64_t remaining_ms;
        bool first_signs, second_signs;
    } cases[] = {
        {ALONE, START - 1, DSDN_EPOCH_RUNNING, LENGTH + 1, true, false},
        {ALONE, START, DSDN_EPOCH_RUNNING, LENGTH, true, false},
        {ALONE, END - 1, DSDN_EPOCH_RUNNING, 1, true, false},
        {ALONE, END, DSDN_EPOCH_ENDED, 0, true, false},
        {ALONE, UINT64_MAX, DSDN_EPOCH_ENDED, 0, true, false},
        {FORMED, HANDOFF, DSDN_EPOCH_FORMING, 0, true, false},
        {ANNOUNCED, HANDOFF - 1, DSDN_EPOCH_FORMING, 0, true, false},
        {ANNOUNCED, HANDOFF, DSDN_EPOCH_HANDOFF, 0, true, true},
        {ANNOUNCED, HANDOFF_END, DSDN_EPOCH_HANDOFF, 0, true, true}, /* the old one stays until the new one has made a batch */
        {TAKEN_OVER, HANDOFF, DSDN_EPOCH_HANDOFF, LENGTH, true, true},
        {TAKEN_OVER, HANDOFF_END - 1, DSDN_EPOCH_HANDOFF, LENGTH - 999, true, true},
        {TAKEN_OVER, HANDOFF_END, DSDN_EPOCH_RUNNING, LENGTH - 1000, false, true},
        {TAKEN_OVER, HANDOFF + LENGTH, DSDN_EPOCH_ENDED, 0, false, true},
    };
    const struct dsdn_state *s = chain_state(&chain);
    struct dsdn_committee_key key;
    (void)unused;
    for (size_t i = 0; i < sizeof cases / sizeof *cases; i++) {
        go_to(cases[i].stage);
        struct dsdn_epoch_status now = dsdn_epoch_status(s, cases[i].time_ms);
        if (now.phase != cases[i].phase || now.remaining_ms != cases[i].remaining_ms ||
            dsdn_committee_signs(s, 1, cases[i].time_ms, &key) != cases[i].first_signs ||
            dsdn_committee_signs(s, 2, cases[i].time_ms, &key) != cases[i].second_signs)
            fail_msg("case %zu: phase %d, %llu ms remain", i, now.phase, (unsigned long long)now.remaining_ms);
    }
    assert_true(dsdn_committee_seated(s, 1, key_bytes(&chain, FIRST_MEMBER + 1)));
    assert_false(dsdn_committee_seated(s, 2, key_bytes(&chain, FIRST_MEMBER + 1)));
    chain_set(&chain, "rotation", 0);
    assert_int_equal(dsdn_epoch_status(s, UINT64_MAX).phase, DSDN_EPOCH_RUNNING);
}

static bool is_that_key(const void *self, const uint8_t member[32])
{
    return dsdn_equal32(self, member);
}

/* `expected` has EPOCH:STAKE:STATUS for each member.  If `observed`, member 9 is offline. */
static void members_are(uint64_t time_ms, bool observed, const char *expected)
{
    char got[256] = "";
    struct dsdn_text t;
    dsdn_text_init(&t, 1 << 16, 0);
    dsdn_text_open(&t, '{');
    committee_view_write(&t, chain_state(&chain), time_ms,
                         (struct committee_presence){observed ? is_that_key : NULL, key_bytes(&chain, FIRST_MEMBER + 1)});
    dsdn_text_close(&t, '}');
    json_t *root = json_loadb(t.bytes, t.len, 0, NULL), *member;
    for (size_t i = 0; (member = json_array_get(json_object_get(root, "members"), i)); i++)
        (void)snprintf(got + strlen(got), sizeof got - strlen(got), "%s%s:%s:%s", i ? " " : "", json_string_value(json_object_get(member, "epoch")),
                       json_string_value(json_object_get(member, "stake")), json_string_value(json_object_get(member, "status")));
    json_decref(root);
    dsdn_text_free(&t);
    assert_string_equal(got, expected);
}

static void status_and_stake_of_members(void **unused)
{
    (void)unused;
    members_are(START, true, "");
    go_to(ANNOUNCED);
    members_are(HANDOFF - 1, true, "1:700000000:active 1:0:offline");
    members_are(HANDOFF - 1, false, "1:700000000:unknown 1:0:unknown");
    members_are(HANDOFF, true, "1:700000000:rotating 1:0:offline 2:700000000:rotating 2:0:rotating");
    go_to(TAKEN_OVER);
    members_are(HANDOFF_END - 1, false, "1:700000000:rotating 1:0:rotating 2:700000000:rotating 2:0:rotating");
    members_are(HANDOFF_END, true, "2:700000000:active 2:0:active");
}

static void the_report_names_the_phase(void **state)
{
    (void)state;
    static const struct {
        enum stage stage;
        uint64_t time_ms;
        const char *line;
    } cases[] = {{ALONE, START, "the epoch ends in 6 s"},
                 {ALONE, END, "the epoch is over"},
                 {FORMED, HANDOFF, "is being formed"},
                 {ANNOUNCED, HANDOFF, "the committee of epoch 2 may sign"}};
    for (size_t i = 0; i < sizeof cases / sizeof *cases; i++) {
        char text[2048] = "";
        struct dsdn_text json;
        FILE *out = fmemopen(text, sizeof text, "w");
        go_to(cases[i].stage);
        dsdn_text_init(&json, 1 << 16, 0);
        dsdn_text_open(&json, '{');
        report_committee(
            &(struct report){
                .out = out, .state = chain_state(&chain), .now_ms = cases[i].time_ms, .json = &json},
            (struct committee_presence){NULL, NULL});
        assert_int_equal(fclose(out), 0);
        dsdn_text_free(&json);
        if (!strstr(text, "epoch 1: 2 of 2 members must sign") || !strstr(text, cases[i].line))
            fail_msg("%s", text);
        assert_null(strstr(strstr(text, "STATUS"), "EPOCH"));
    }
}

static void the_json_has_the_phase_and_each_seat(void **unused)
{
    (void)unused;
    static const struct {
        enum stage stage;
        uint64_t time_ms;
        const char *phase, *remaining;
    } cases[] = {{ALONE, START + 1, "running", "5999"},
                 {ALONE, END, "ended", "0"},
                 {FORMED, END, "forming", "0"},
                 {ANNOUNCED, HANDOFF, "handoff", "0"}};
    struct dsdn_state *s = chain_state(&chain);
    for (size_t i = 0; i < sizeof cases / sizeof *cases; i++) {
        char expected[1024], hex[4][65];
        struct dsdn_committee_key key;
        struct dsdn_text t;
        go_to(cases[i].stage);
        dsdn_sys_committee_member_edit(s, dsdn_sys_committee_member_find(s, (uint8_t[10]){[7] = 1}))
            ->share_index = 5;
        assert_true(dsdn_committee_signs(s, 1, START, &key));
        const uint8_t *ids[] = {dsdn_head(s)->genesis, key.group, key_bytes(&chain, FIRST_MEMBER),
                                key_bytes(&chain, ALICE)};
        for (int k = 0; k < 4; k++) dsdn_hex_encode(ids[k], 32, hex[k]);
        int len = snprintf(
            expected, sizeof expected,
            "{\"genesis\":\"%s\",\"epoch\":\"1\",\"phase\":\"%s\",\"key\":\"%s\",\"threshold\":2,"
            "\"observed\":%s,\"ends_ms\":\"16000\",\"remaining_ms\":\"%s\","
            "\"members\":[{\"epoch\":\"1\",\"id\":5,\"key\":\"%s\",\"validator\":\"%s\"",
            hex[0], cases[i].phase, hex[1], i ? "true" : "false", cases[i].remaining, hex[2], hex[3]);
        dsdn_text_init(&t, 1 << 16, 0);
        dsdn_text_open(&t, '{');
        committee_view_write(&t, s, cases[i].time_ms,
                             (struct committee_presence){i ? is_that_key : NULL, ids[0]});
        if (strncmp(t.bytes, expected, (size_t)len) != 0) fail_msg("%s", t.bytes);
        dsdn_text_free(&t);
    }
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_setup_teardown(queries_by_time, begin, end),
        cmocka_unit_test_setup_teardown(status_and_stake_of_members, begin, end),
        cmocka_unit_test_setup_teardown(the_report_names_the_phase, begin, end),
        cmocka_unit_test_setup_teardown(the_json_has_the_phase_and_each_seat, begin, end)};
    return cmocka_run_group_tests(tests, NULL, NULL);
}
