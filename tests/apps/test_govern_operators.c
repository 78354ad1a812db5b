/* link: dsdn_govern --wrap=clock_ticks --wrap=clock_time --wrap=clock_sleep --wrap=dsdn_engine_apply
 --wrap=follower_open --wrap=follower_close --wrap=follower_catch_up --wrap=follower_turn
 --wrap=follower_state --wrap=dsdn_follow_status --wrap=dsdn_follow_sync --wrap=dsdn_follow_store
 --wrap=client_outage_open --wrap=client_outage_turn --wrap=client_outage_report
 --wrap=coordinators_discover --wrap=submission_start --wrap=submission_poll --wrap=submission_end
 --wrap=isatty */
/* The list of operators, and requests that are signed for several heights
 * (docs/guide/govern.md). */
#include "tests/apps/govern_rig.h"

#include "client/events.h"
#include "sinks/publish/signing_request.h"
#include "views/words/operators.h"
#include "tests/support/listed_util.h"

#include <sodium.h>

enum { LEAD = 60000 / BLOCK_MS };

static struct path file;
static char line[1024];

static void open_pilot(uint8_t founders_needed, enum dsdn_governance_mode mode)
{
    open_network(NEWEST_MAJOR, founders_needed, mode);
    chain_set(&chain, "gate_pilot", 1);
    chain_set(&chain, "market_listed", 1);
    file = sub(&rig.home, "request.json");
}

static const char *words(const char *kind, int first, int second)
{
    int len = snprintf(line, sizeof line, "%s %s", kind, hex_of(rig_key(first), 64));
    if (second) (void)snprintf(line + len, sizeof line - (size_t)len, " %s", hex_of(rig_key(second), 64));
    return line;
}

static int count_in(const char *text, const char *part)
{
    int cnt = 0;
    for (; (text = strstr(text, part)); text++) cnt++;
    return cnt;
}

static bool is_listed(int person)
{
    return dsdn_operator_allowed(rig_state(), rig_key(person));
}

static void every_spelling_names_the_same_key(void **unused)
{
    (void)unused;
    open_pilot(1, DSDN_MODE_BOOTSTRAP);
    for (uint8_t seed = 0; seed < 40; seed++) {
        const struct dsdn_sign_key key = key_of(seed);
        char spellings[7][80];
        uint8_t got[32];
        address_text(key.public_key, spellings[0]);
        dsdn_hex_encode(key.public_key, 32, spellings[1]);
        dsdn_operator_parameter(key.public_key, spellings[2]);
        (void)snprintf(spellings[3], 80, "%.64s", spellings[2] + 3);
        (void)snprintf(spellings[4], 80, "op:%.64s", spellings[0]);
        (void)snprintf(spellings[5], 80, " 0x%.64s\n", spellings[1]);
        sodium_bin2base64(spellings[6], 80, key.public_key, 32, sodium_base64_VARIANT_ORIGINAL);
        for (int i = 0; i < 7; i++) {
            memset(got, 0, 32);
            succeeds(operator_parse("it", spellings[i], got, no_error()));
            assert_memory_equal(got, key.public_key, 32);
        }
    }
    fails(USAGE, "key 1 is neither an address", decide(CAROL, "admit alice"));
    fails(USAGE, "key 1 is not a public key",
          decide(CAROL, "admit 0000000000000000000000000000000000000000000000000000000000000000"));
    (void)snprintf(line, sizeof line, "parameter op:%s 1", hex_of(rig_key(BOB), 64));
    succeeds(decide(CAROL, line));
    assert_has(out, "Decided: admit the operator dsdn1");
}

static void one_decision_changes_several_entries(void **unused)
{
    struct dsdn_error why = DSDN_ERROR_INIT;
    (void)unused;
    open_pilot(1, DSDN_MODE_BOOTSTRAP);
    assert_int_equal(operator_check_listed(rig_state(), rig_key(BOB), &why), DSDN_E_AUTHORITY);
    assert_has(why.message, "ask the founders to run `dsdn-validator decide admit dsdn1");
    fails(NOT_FOUND, "is not listed", decide(CAROL, words("remove", BOB, 0)));
    succeeds(decide(CAROL, words("admit", BOB, DAVE)));
    assert_has(told, "one list serves operators and the market");
    assert_int_equal(rig.submitted_cnt, 1);
    succeeds(run(govern_operators, ALICE, ""));
    assert_int_equal(count_in(out, "listed from height 230"), 2);
    fails(EXISTS, "NO_EFFECT", decide(CAROL, words("admit", BOB, BOB)));
    fails(EXISTS, "is admitted at height 230", decide(CAROL, words("remove", BOB, 0)));
    pass_blocks(LEAD);
    assert_true(is_listed(BOB) && is_listed(DAVE) && !is_listed(ALICE));
    succeeds(operator_check_listed(rig_state(), rig_key(BOB), no_error()));

    options.json = true;
    succeeds(decide(CAROL, words("admit", BOB, ALICE)));
    assert_has(told, "already listed");
    assert_has(out, "{\"actions\":[{\"summary\":\"admit the operator");
    assert_int_equal(count_in(out, "summary"), 1);
    succeeds(decide(CAROL, words("remove", BOB, DAVE)));
    assert_has(told, "dsdn-host replace"); /* BOB is a validator */
    fails(EXISTS, "is removed at height", decide(CAROL, words("admit", BOB, 0)));
    pass_blocks(LEAD);
    options.json = true;
    succeeds(run(govern_operators, ALICE, ""));
    assert_has(out, "\"market_listed_only\":true,\"operators\":[{\"key\":");
    assert_has(out, hex_of(rig_key(ALICE), 64));
    assert_int_equal(count_in(out, "\"key\""), 1);
}

static void a_removal_names_the_nodes_that_a_ban_stops(void **unused)
{
    (void)unused;
    open_pilot(1, DSDN_MODE_BOOTSTRAP);
    chain_set(&chain, "stake_min_reguler", 0);
    chain_list_operator(&chain, rig_key(DAVE), true);
    uint32_t row = chain_node(&chain, rig_key(ERIN), DSDN_NODE_ROLE_STORAGE, 0, DSDN_NODE_ACTIVE);
    memcpy(dsdn_node_edit_indexed(rig_state(), row)->operator, rig_key(DAVE), 32);
    dsdn_state_settle(rig_state());
    succeeds(decide(CAROL, words("remove", DAVE, 0)));
    assert_has(told, words("dsdn-validator decide ban", ERIN, 0));
    pass_blocks(LEAD);
    succeeds(run(govern_operators, ALICE, ""));
    assert_has(out, "    1  removed");

    fails(NOT_FOUND, "name the node, not its operator", decide(CAROL, words("ban", DAVE, 0)));
    fails(EXISTS, "not banned", decide(CAROL, words("unban", ERIN, 0)));
    succeeds(decide(CAROL, words("ban", ERIN, 0)));
    assert_int_equal(dsdn_node_at(rig_state(), row)->status, DSDN_NODE_BANNED);
    fails(EXISTS, "banned already", decide(CAROL, words("ban", ERIN, 0)));
    succeeds(run(govern_operators, ALICE, ""));
    assert_lacks(out, "dsdn1");
    succeeds(decide(CAROL, words("unban", ERIN, 0)));
    assert_int_equal(dsdn_node_at(rig_state(), row)->status, DSDN_NODE_ACTIVE);
}

static void a_pilot_opens_in_parts_or_at_once(void **unused)
{
    (void)unused;
    open_pilot(1, DSDN_MODE_BOOTSTRAP);
    fails(USAGE, "the form is", decide(CAROL, "open all"));
    fails(USAGE, "a proposal has one event", propose("open"));
    succeeds(decide(CAROL, "open market"));
    pass_blocks(LEAD);
    assert_true(DSDN_SETTING(rig_state(), gate_pilot) && !DSDN_SETTING(rig_state(), market_listed));
    chain_set(&chain, "market_listed", 1);
    succeeds(decide(CAROL, "open"));
    pass_blocks(LEAD);
    assert_true(!DSDN_SETTING(rig_state(), gate_pilot) && !DSDN_SETTING(rig_state(), market_listed));
    fails(EXISTS, "open to everybody already", decide(CAROL, "open"));
}

static void validators_admit_by_a_proposal_once_they_govern(void **unused)
{
    char remedy[OPERATOR_REMEDY_LEN];
    (void)unused;
    open_pilot(1, DSDN_MODE_FULL);
    assert_has(operator_remedy(rig_state(), rig_key(DAVE), remedy), "propose admit");
    fails(AUTHORITY, "PROPOSAL_NEEDED", decide(CAROL, words("admit", DAVE, 0)));
    succeeds(propose(words("admit", DAVE, 0)));
    assert_has(out, "admit the operator");
}

/* ---- requests ---- */

static int read_request(struct signing_request *r, const struct dsdn_text *t)
{
    return signing_request_read(r, (struct dsdn_view){(const uint8_t *)t->bytes, t->len}, no_error());
}

static void write_request(const struct signing_request *r, struct dsdn_text *t)
{
    dsdn_text_init(t, DSDN_DRAFT_TEXT_MAX, 0);
    signing_request_write(r, t);
}

/* ALICE, who is no founder, writes it. */
static void ask(const char *decision, struct signing_request *r)
{
    size_t len;
    options.request = file.text;
    succeeds(decide(ALICE, decision));
    uint8_t *text = slurp(file.text, &len);
    succeeds(signing_request_read(r, (struct dsdn_view){text, len}, no_error()));
    free(text);
}

static void sign_all(struct signing_request *r)
{
    static const uint8_t founders[] = {CAROL, DAVE, ERIN};
    for (const uint8_t *next; (next = signing_request_next(r));)
        for (int i = 0; i < 3; i++) {
            const struct dsdn_sign_key key = key_of(founders[i]);
            if (!dsdn_equal32(key.public_key, next)) continue;
            succeeds(signing_request_sign(r, &key, no_error()));
            break;
        }
}

static int send_request(const struct signing_request *r)
{
    struct dsdn_submitted submitted = {.struct_size = sizeof submitted};
    struct dsdn_text t;
    write_request(r, &t);
    rig_become(ALICE);
    int rc = client_submit_events(rig.client, (struct dsdn_view){(const uint8_t *)t.bytes, t.len},
                                  (struct send_options){.direct = false}, &submitted, no_error());
    dsdn_text_free(&t);
    return rc;
}

static void a_request_takes_effect_soon_after_it_is_sent(void **unused)
{
    static const uint64_t waits[] = {0, 100, 6 * DAY_MS / BLOCK_MS / 2};
    struct signing_request r;
    (void)unused;
    open_pilot(2, DSDN_MODE_BOOTSTRAP);
    for (size_t i = 0; i < sizeof waits / sizeof *waits; i++) {
        const bool lists = i % 2 == 0;
        ask(words(lists ? "admit" : "remove", ALICE, BOB), &r);
        assert_int_equal(count_in(told, "\nsigner "), 2);
        sign_all(&r);
        pass_blocks(waits[i]);
        succeeds(send_request(&r));
        const uint64_t height = operator_changes_at(rig_state(), rig_key(BOB));
        assert_in_range(height - chain.height, LEAD, 2 * LEAD + waits[i] / 4);
        fails(INCOMPLETE, "already used nonce", send_request(&r));
        pass_blocks(height - chain.height);
        assert_true(is_listed(ALICE) == lists && is_listed(BOB) == lists);
        assert_int_equal(rig_state()->tables[dsdn_sys_TABLE_pending_param].live_cnt, 0);
        signing_request_free(&r);
    }
    ask("open", &r);
    sign_all(&r);
    pass_blocks((uint64_t)DECISION_DAYS * DAY_MS / BLOCK_MS + 1);
    fails(INCOMPLETE, "the request expired", send_request(&r));
    assert_int_equal(rig.submitted_cnt, 3);
    signing_request_free(&r);
}

static void a_signer_signs_nothing_but_what_it_was_shown(void **unused)
{
    struct signing_request r, read;
    struct dsdn_text t;
    (void)unused;
    open_pilot(2, DSDN_MODE_BOOTSTRAP);
    ask(words("admit", ALICE, BOB), &r);
    struct dsdn_draft *hidden = &r.sooner[3].draft;
    const struct dsdn_draft_event *e = &hidden->events[1];
    uint8_t *const alterations[] = {
        e->payload + 10,                  /* the operator */
        e->payload + e->len - 96,         /* the approver */
        e->payload + e->len - 96 - 1 - 8, /* the height of one event */
        (uint8_t *)&hidden->nonce,        /* so that two of them could be applied */
        hidden->author,
    };
    for (size_t i = 0; i < sizeof alterations / sizeof *alterations; i++) {
        const uint8_t before = *alterations[i];
        *alterations[i] = before == 'a' ? 'b' : 'a';
        write_request(&r, &t);
        fails(MALFORMED, "differ in more than rising heights", read_request(&read, &t));
        *alterations[i] = before;
        signing_request_free(&read);
        dsdn_text_free(&t);
    }
    signing_request_free(&r);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        TEST(every_spelling_names_the_same_key),
        TEST(one_decision_changes_several_entries),
        TEST(a_removal_names_the_nodes_that_a_ban_stops),
        TEST(a_pilot_opens_in_parts_or_at_once),
        TEST(validators_admit_by_a_proposal_once_they_govern),
        TEST(a_request_takes_effect_soon_after_it_is_sent),
        TEST(a_signer_signs_nothing_but_what_it_was_shown),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
