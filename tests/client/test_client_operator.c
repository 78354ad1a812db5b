/* link: --wrap=clock_ticks --wrap=clock_time --wrap=clock_sleep --wrap=dsdn_engine_apply
 --wrap=follower_open --wrap=follower_close --wrap=follower_catch_up --wrap=follower_turn
 --wrap=follower_state --wrap=dsdn_follow_status --wrap=dsdn_follow_sync --wrap=dsdn_follow_store
 --wrap=client_outage_open --wrap=client_outage_turn --wrap=client_outage_report
 --wrap=coordinators_discover --wrap=submission_start --wrap=submission_poll --wrap=submission_end
 --wrap=p2p_open --wrap=p2p_turn --wrap=p2p_close --wrap=swarm_add --wrap=swarm_find --wrap=discovery_source
 --wrap=adoption_terms_read --wrap=dsdn_retire_progress --wrap=dsdn_accuse_find */
/* Adopting and retiring nodes (client/operator/operator.h), whose responses and progress are scripted. */
#include "services/host/rejections.h"
#include "tests/support/client_rig.h"

#include "adapters/p2p/discovery.h"
#include "client/money/fee.h"
#include "client/operator/operator.h"
#include "sinks/node/bond.h"
#include "client/operator/rebind.h"
#include "roles/chain/queries.h"
#include "roles/duties/retire.h"
#include "roles/registry/queries.h"

#define PUBLIC "203.0.113.7:1" /* nothing is dialled here */

enum { FIRST = 10 /* the person of the first new node */, STAKE = 500, MARGIN = 100, ROW_FEE = 10000 };

static struct {
    struct adopt_node nodes[2];
    struct dsdn_price price;
    enum swarm_status status;
    bool malformed, cheats, datacenter;
    struct adopter *adopter;
    uint8_t dialled[32];
    char address[TICKET_ADDRESS_CAP]; /* the hosts "down" and "mute" do not respond */
} t;

INSTEAD(int, p2p_open, (const struct p2p_options *o, const struct dsdn_lines *lines, struct p2p **p, ERROR))
{
    static struct p2p peer;
    (void)why;
    assert_memory_equal(o->genesis, chain.log.genesis.hash, 32);
    assert_true(lines->fd < 0 && !o->key && dsdn_hex_decode(o->static_peers[0], 32, t.dialled));
    (void)snprintf(t.address, sizeof t.address, "%s", o->static_peers[0] + 65);
    *p = &peer;
    return DSDN_OK;
}

INSTEAD(void, p2p_close, (struct p2p * p))
{
    (void)p;
    t.adopter = NULL;
}

INSTEAD(int, swarm_add, (struct swarm * s, const struct swarm_protocol *protocol, void *self, ERROR))
{
    (void)s, (void)protocol, (void)why;
    t.adopter = self;
    assert_memory_equal(t.dialled, rig_key(*t.adopter->request.secret), 32);
    return DSDN_OK;
}

INSTEAD(struct swarm_peer *, swarm_find, (const struct swarm *s, const uint8_t key[32]))
{
    (void)s, (void)key;
    return *t.address == 'd' ? NULL : (struct swarm_peer *)&t;
}

INSTEAD(const struct discovery_source *, discovery_source, (const struct discovery *d, uint32_t index))
{
    static const struct discovery_source source = {.failure = "refused"};
    (void)d, (void)index;
    return strcmp(t.address, "misspelt:1") != 0 ? &source : NULL;
}

INSTEAD(bool, adoption_terms_read, (struct dsdn_view body, struct adoption_terms *terms))
{
    (void)body;
    *terms = (struct adoption_terms){
        .capacity_gb = 40, .datacenter = t.datacenter, .zone = "own", .address = PUBLIC};
    return !t.malformed;
}

static void sign_registration(struct adopter *a)
{
    const struct adoption_terms *terms = &a->request.terms;
    const struct dsdn_registration r = {.node = &chain.keys[*a->request.secret],
                                        .zone = terms->zone,
                                        .address = terms->address,
                                        .capacity_gb = terms->capacity_gb + t.cheats};
    struct dsdn_draft d = {.catalogue = &dsdn_catalogue, .nonce = a->request.nonce};
    memcpy(d.author, a->request.operator, 32);
    memcpy(d.genesis, chain.log.genesis.hash, 32);
    assert_int_equal(dsdn_registration_write(&r, dsdn_head(rig_state())->version, chain.time_ms, &d, NULL),
                     0);
    a->response = (struct adoption_body){.bytes = {d.events->version}, .len = 1 + (size_t)d.events->len};
    memcpy(a->response.bytes + 1, d.events->payload, d.events->len);
    dsdn_draft_free(&d);
}

INSTEAD(bool, p2p_turn, (struct p2p * p, uint32_t wait_ms))
{
    (void)p;
    rig.ticks += wait_ms;
    t.adopter->done = *t.address != 'd' && *t.address != 'm';
    t.adopter->status = t.status;
    t.adopter->response = (struct adoption_body){.bytes = "no\033", .len = 3};
    if (t.adopter->kind == KIND_ADOPT) sign_registration(t.adopter);
    return false;
}

static void set_code(int i, int person, const char *first, const char *second)
{
    t.nodes[i] = (struct adopt_node){.code.secret = {(uint8_t)person}};
    memcpy(t.nodes[i].code.node, rig_key(person), 32);
    adoption_code_add(&t.nodes[i].code, first);
    adoption_code_add(&t.nodes[i].code, second);
}

#define PLAN(cnt, ...)                                                                                       \
    client_adopt_plan(rig.client, &(struct adopt_changes){__VA_ARGS__}, t.nodes, cnt, &t.price, no_error())

static int start(void **unused)
{
    (void)unused;
    memset(&t, 0, sizeof t);
    rig_begin();
    rent_open(&chain, (struct chain_options){.version = NEWEST_MAJOR});
    chain_set(&chain, "stake_min_reguler", STAKE);
    rig_become(BOB);
    for (int i = 0; i < 2; i++) set_code(i, FIRST + i, "down:1", PUBLIC);
    return agent_begin(rig.client, AGENT_WRITES, NULL);
}

static void each_failure_of_a_node_is_explained(void **unused)
{
    static const struct {
        enum swarm_status status;
        int rc;
        const char *text;
    } cases[] = {{SWARM_TIMEOUT, DSDN_E_IO, "(down:1: refused; " PUBLIC ": no response)"},
                 {SWARM_BUSY, DSDN_E_IO, "is busy"},
                 {SWARM_CLOSED, DSDN_E_IO, "(" PUBLIC ": no response)"},
                 {SWARM_UNSUPPORTED, DSDN_E_USAGE, "does not support"},
                 {SWARM_REFUSED, DSDN_E_AUTHORITY, "refuses: no"},
                 {SWARM_OK, DSDN_E_MALFORMED, "malformed zone"}};
    (void)unused;
    t.malformed = true;
    for (size_t i = 0; i < sizeof cases / sizeof *cases; i++) {
        t.status = cases[i].status;
        assert_int_equal(PLAN(1, .zone = NULL), cases[i].rc);
        assert_has(rig.error.message, cases[i].text);
        assert_lacks(rig.error.message, "\033");
    }
    const uint64_t begun = rig.ticks;
    set_code(0, FIRST, "mute:1", "down:1");
    fails(IO, "(mute:1: no response; down:1: refused)", PLAN(1, .zone = NULL));
    assert_in_range(rig.ticks - begun, 30000, 30100);
    set_code(0, FIRST, "misspelt:1", "down:1");
    fails(IO, "misspelt:1: it is not an address", PLAN(1, .zone = NULL));
    assert_has(rig.error.message, hex_of(rig_key(FIRST), 8));
}

static void a_plan_refuses_what_the_log_would(void **unused)
{
    (void)unused;
    set_code(1, FIRST, PUBLIC, PUBLIC);
    fails(USAGE, "codes 1 and 2", PLAN(2, .zone = NULL));
    set_code(1, NODE_0, PUBLIC, PUBLIC);
    fails(EXISTS, "another operator", PLAN(2, .zone = NULL));
    chain_node(&chain, rig_key(FIRST + 1), 1, 0, DSDN_NODE_CLOSED);
    set_code(1, FIRST + 1, PUBLIC, PUBLIC);
    fails(EXISTS, "has left", PLAN(2, .zone = NULL));
    const int64_t most = (int64_t)(1000 * TOKEN) - (int64_t)3 * ROW_FEE;
    chain_set(&chain, "stake_min_reguler", most);
    succeeds(PLAN(1, .zone = NULL));
    chain_set(&chain, "stake_min_reguler", most + 1);
    fails(INCOMPLETE, "nothing was done", PLAN(1, .zone = NULL));
    chain_set(&chain, "gate_pilot", 1);
    fails(AUTHORITY, "admits only", PLAN(1, .zone = NULL));
    assert_string_equal(rig.notices, "[warning] warning: the balance covers only the minimum stake, so one slash stops a node "
                                     "until `dsdn stake` adds to it\n");
}

static void the_operators_terms_replace_the_nodes(void **unused)
{
    const struct adoption_terms *terms = &t.nodes[0].terms;
    (void)unused;
    succeeds(PLAN(1, .zone = "z", .address = "10.0.0.1:2", .label = "l", .capacity_gb = 7));
    assert_true(*terms->zone == 'z' && *terms->label == 'l' && terms->capacity_gb == 7);
    assert_has(rig.notices, "10.0.0.1:2 is a private address");
    assert_lacks(rig.notices, "untested");
    succeeds(PLAN(1, .address = "down:3"));
    assert_has(rig.notices, "reached at 10.0.0.1:2, so its address down:3 is untested");
}

static void one_transaction_stakes_what_is_missing_and_registers_all(void **unused)
{
    (void)unused;
    succeeds(client_stake(rig.client, rig_key(FIRST), STAKE, false, no_error()));
    succeeds(PLAN(2, .zone = NULL));
    assert_int_equal(t.price.amount, STAKE + MARGIN + 6 * ROW_FEE);
    t.cheats = true;
    fails(SIGNATURE, "signed another", client_adopt(rig.client, t.nodes, 2, no_error()));
    t.cheats = false;
    for (int run = 0; run < 2; run++) succeeds(client_adopt(rig.client, t.nodes, 2, no_error()));
    assert_true(rig.submitted_cnt == 2 && t.nodes[0].registered && t.nodes[1].registered);
    for (int i = 0; i < 2; i++)
        assert_int_equal(dsdn_stake_of(rig_state(), rig_key(FIRST + i), rig_key(BOB), DSDN_NODE_ROLE_STORAGE),
                         i ? STAKE + MARGIN : STAKE);
    for (unsigned i = 0; i < 5; i++) {
        *rig.notices = 0;
        succeeds(PLAN(2, .zone = i == 1 ? "z" : NULL, .address = i == 2 ? PUBLIC : NULL,
                      .label = i == 3 ? "l" : NULL, .capacity_gb = i == 4));
        assert_true(!t.price.amount && !*rig.notices == !i);
    }
    set_code(1, NODE_0, PUBLIC, PUBLIC);
    fails(EXISTS, "meanwhile", client_adopt(rig.client, t.nodes, 2, no_error()));
}

static void a_bond_is_sent_once_and_only_to_a_registered_node(void **unused)
{
    (void)unused;
    uint64_t funds = dsdn_watch_funds(rig_state());
    chain_set(&chain, "stake_min_reguler", TOKEN);
    succeeds(PLAN(1, .zone = NULL));
    uint64_t without = t.price.amount;
    succeeds(PLAN(1, .watch_bond = true));
    assert_in_range(t.price.amount, without + funds, without + funds + TOKEN);
    t.cheats = true;
    fails(SIGNATURE, "signed another", client_adopt(rig.client, t.nodes, 1, no_error()));
    assert_int_equal(chain_balance(&chain, FIRST), 0);
    t.cheats = false;
    uint64_t before = chain_balance(&chain, BOB);
    succeeds(client_adopt(rig.client, t.nodes, 1, no_error()));
    assert_int_equal(chain_balance(&chain, FIRST), funds);
    assert_true(before - chain_balance(&chain, BOB) <= t.price.amount);
    succeeds(PLAN(1, .watch_bond = true));
    assert_true(!t.price.amount && !t.nodes[0].bond);

    chain_set(&chain, "challenge_bond", DSDN_SETTING(rig_state(), challenge_bond) + 7);
    succeeds(PLAN(1, .watch_bond = true));
    succeeds(client_adopt(rig.client, t.nodes, 1, no_error()));
    assert_int_equal(chain_balance(&chain, FIRST), funds + 7);
    chain_set(&chain, "challenge_bond", (int64_t)(2000 * TOKEN));
    fails(INCOMPLETE, "nothing was done", PLAN(1, .watch_bond = true));
}

/* ---- retiring ---- */

static struct dsdn_retire_progress progress;
static uint32_t *rising; /* one of its counts, which changes at each look */

INSTEAD(struct dsdn_retire_progress, dsdn_retire_progress, (const struct dsdn_state *s, uint32_t node))
{
    (void)s, (void)node;
    if (rising) ++*rising;
    return progress;
}

static void a_retirement_times_out_only_if_nothing_moves_or_has_a_deadline(void **unused)
{
    static const struct {
        struct dsdn_retire_progress progress;
        uint32_t *rising;
        bool force;
        const char *notice, *failure; /* NULL: it waits until it is cancelled */
    } cases[] = {
        {{.placeable = true}, NULL, false, "stop accepting", "no progress for 1 s"},
        {{.chunks = 3, .bytes = 9, .last_copies = 1, .stuck = 2},
         NULL,
         false,
         "3 chunks (9 bytes) left to move; 1 without",
         "with 3 chunks left"},
        {{.chunks = 1, .stuck = 1}, NULL, false, "1 chunk", "or use --force"},
        {{.chunks = 1, .workloads = 1}, NULL, false, "1 chunk", "no progress"},
        {{.rewards = 2}, NULL, false, "2 rewards to be", "2 rewards were not claimed"},
        {{.chunks = 1, .collecting = true}, NULL, false, "collect its rent", NULL},
        {{.workloads = 2}, NULL, false, "2 workloads", NULL},
        {{.chunks = 1, .stuck = 1, .workloads = 1}, NULL, true, "1 workload", NULL},
        {{.chunks = 1}, &progress.chunks, false, "left to move", NULL},
        {{.chunks = 9}, &progress.last_copies, true, "left to move", NULL},
        {{.rewards = 1}, &progress.rewards, false, "to be claimed", NULL},
    };
    struct retire_result result;
    (void)unused;
    rig.options.timeout_s = 1;
    rig_become(ALICE);
    for (size_t i = 0; i < sizeof cases / sizeof *cases; i++) {
        const struct retire_request request = {.prefix = hex_of(rig_key(NODE_0), 8), .force = cases[i].force};
        progress = cases[i].progress;
        rising = cases[i].rising;
        rig.cancels_at = rig.ticks + 3500;
        *rig.notices = 0;
        assert_int_equal(client_node_retire(rig.client, &request, &result, no_error()),
                         cases[i].failure ? DSDN_E_INCOMPLETE : DSDN_E_INTERRUPTED);
        if (cases[i].failure) assert_has(rig.error.message, cases[i].failure);
        assert_has(rig.notices, cases[i].notice);
        assert_int_equal(strchr(rig.notices, '\n') == strrchr(rig.notices, '\n'), !rising);
    }
    assert_int_equal(rig.submitted_cnt, 1);
}

static struct retire_result retired;

static int retire(bool force, bool no_wait)
{
    rising = NULL;
    return client_node_retire(rig.client,
                              &(struct retire_request){hex_of(rig_key(NODE_0), 8), force, no_wait}, &retired,
                              no_error());
}

static void a_node_that_has_left_may_still_be_needed(void **unused)
{
    struct dsdn_row_node *n = dsdn_node_edit(rig_state(), dsdn_node_find(rig_state(), rig_key(NODE_0)));
    struct file f;
    (void)unused;
    rig_become(ALICE);
    chain_set(&chain, "storage_price", 0);
    file_store(&chain, &f, BOB, 1, 3);
    n->status = DSDN_NODE_CLOSED;
    n->status_ms = chain.time_ms;
    progress = (struct dsdn_retire_progress){.chunks = 0};
    succeeds(retire(false, false));
    assert_true(retired.left && !retired.liable);
    rig_transfer(BOB, rig_key(NODE_0), TOKEN);
    succeeds(retire(false, false));
    assert_has(rig.notices, "move them before you delete its key");

    n->unplaced = 1; /* it has left without its rows, before protocol 3.0.0 */
    n->replica_cnt = 0;
    dsdn_chunk_edit(rig_state(), f.row)->live_cnt = 1;
    succeeds(retire(false, false));
    dsdn_chunk_edit(rig_state(), f.row)->live_cnt = 0;
    fails(INCOMPLETE, "(1 in the network)", retire(false, false));
    dsdn_sys_head_edit(rig_state(), 0)->time_ms += DSDN_DEPARTED_MS;
    succeeds(retire(false, false));
    assert_int_equal(rig.submitted_cnt, 0);
}

/* ---- classes and names ---- */

static void a_datacenter_needs_the_stake_of_its_class(void **unused)
{
    const struct dsdn_registration r = {
        .node = &chain.keys[FIRST], .zone = "z", .address = PUBLIC, .capacity_gb = 1, .datacenter = true};
    bool active;
    (void)unused;
    chain_set(&chain, "stake_min_datacenter", STAKE + 7);
    succeeds(client_stake(rig.client, rig_key(FIRST), STAKE, false, no_error()));
    t.datacenter = true;
    succeeds(PLAN(1, .zone = NULL));
    assert_int_equal(t.nodes[0].stake, 7 + 101);
    chain_node(&chain, rig_key(FIRST), 1, 0, DSDN_NODE_CLOSED);
    fails(USAGE, "a stake of 0.00000507", client_node_register(rig.client, &r, &active, no_error()));
    dsdn_sys_head_edit(rig_state(), 0)->feature_level = 0;
    t.nodes[0] = t.nodes[1];
    succeeds(PLAN(1, .zone = NULL));
    assert_int_equal(t.price.amount, 0);
}

static void a_new_operator_stakes_and_takes_over_in_one_transaction(void **unused)
{
    struct rebinding change;
    (void)unused;
    fails(NOT_FOUND, "no node", client_rebind_plan(rig.client, rig_key(FIRST), &change, no_error()));
    succeeds(PLAN(1, .zone = NULL));
    succeeds(client_adopt(rig.client, t.nodes, 1, no_error()));
    rig_become(ALICE);
    succeeds(agent_begin(rig.client, AGENT_WRITES, no_error()));
    chain_set(&chain, "gate_pilot", 1);
    fails(AUTHORITY, "listed", client_rebind_plan(rig.client, rig_key(FIRST), &change, no_error()));
    chain_set(&chain, "gate_pilot", 0);
    succeeds(client_rebind_plan(rig.client, rig_key(FIRST), &change, no_error()));
    assert_memory_equal(change.former, rig_key(BOB), 32);
    succeeds(client_rebind(rig.client, &change, &chain.keys[FIRST], no_error()));
    dsdn_draft_free(&change.draft);

    const struct dsdn_state *s = rig_state();
    assert_int_equal(dsdn_node_at(s, dsdn_node_find(s, rig_key(FIRST)))->status, DSDN_NODE_ACTIVE);
    assert_int_equal(dsdn_stake_of(s, rig_key(FIRST), rig_key(ALICE), DSDN_NODE_ROLE_STORAGE), STAKE + MARGIN);
    assert_int_equal(dsdn_chain_spendable(s, rig_key(ALICE), chain.time_ms), change.preview.after);
    succeeds(client_rebind_plan(rig.client, rig_key(FIRST), &change, no_error()));
    assert_int_equal(change.draft.event_cnt, 0);
}

static void a_prefix_must_name_one_node(void **unused)
{
    uint8_t id[32];
    uint32_t row;
    (void)unused;
    for (uint8_t i = 0; i < 2; i++) chain_node(&chain, (uint8_t[32]){0xab, 0xcd, i}, 1, 0, DSDN_NODE_ACTIVE);
    fails(USAGE, "2 nodes begin", client_node_expand(rig_state(), NULL, "abcd", id, no_error()));
    fails(USAGE, "no node begins", client_node_expand(rig_state(), NULL, "abcd02", id, no_error()));
    fails(USAGE, "none of your nodes",
          client_node_expand(rig_state(), rig_key(BOB), "abcd01", id, no_error()));
    fails(NOT_FOUND, "your own key",
          client_node_find(rig.client, hex_of(rig_key(BOB), 64), &row, no_error()));
    assert_false(client_node_is_abbreviated("abcd010"));
    rig_become(ALICE);
    succeeds(agent_begin(rig.client, AGENT_WRITES, no_error()));
    row = dsdn_node_find(rig_state(), rig_key(NODE_0));
    for (uint32_t gb = 5; gb <= 6; gb++) {
        succeeds(client_node_update(rig.client, row, NULL, PUBLIC, gb, no_error()));
        assert_int_equal(dsdn_node_at(rig_state(), row)->capacity_gb, gb);
    }
}

/* ---- accusations ---- */

/* Finds a fault in each journal.  The log rejects the evidence, as it does once someone has been faster. */
INSTEAD(int, dsdn_accuse_find,
        (const struct dsdn_accuse_search *search, const char *const *paths, uint32_t cnt, ERROR))
{
    (void)paths;
    for (uint32_t i = 0; i < cnt; i++) {
        const uint8_t byte = (uint8_t)i;
        assert_int_equal(
            search->found(search->self, &(struct dsdn_accusation){1, {.dispute = {byte}}, {&byte, 1}}, why),
            0);
    }
    return DSDN_OK;
}

static void add_slash(void *sum, const struct dsdn_accusation *a, uint64_t slashed)
{
    assert_int_equal(*a->bytes.bytes, a->of.dispute[0]);
    *(uint64_t *)sum += slashed;
}

static void a_conviction_counts_whoever_has_brought_it(void **unused)
{
    uint64_t sum = 0;
    (void)unused;
    chain.unchecked = true;
    fails(AUTHORITY, "", client_accuse(rig.client, NULL, 2, add_slash, &sum, no_error()));
    assert_int_equal(rig.submitted_cnt, 1);
    succeeds(dsdn_table_reserve(&rig_state()->tables[dsdn_TABLE_dispute], 64, no_error()));
    for (uint8_t i = 0; i < 64; i++) {
        dsdn_dispute_edit(rig_state(), dsdn_dispute_insert(rig_state(), (uint8_t[32]){i}))->slashed = 10;
        dsdn_state_settle(rig_state());
    }
    succeeds(client_accuse(rig.client, NULL, 65, add_slash, &sum, no_error()));
    assert_int_equal(sum, 640);
    rejections_clear(&rig.client->tracker.rejections); /* as in a new command */
    rig.response = SUBMISSION_REFUSED;
    fails(AUTHORITY, "says no", client_accuse(rig.client, NULL, 1, add_slash, &sum, no_error()));
    dsdn_sys_head_edit(rig_state(), 0)->feature_level = 1;
    fails(USAGE, "does not slash", client_accuse(rig.client, NULL, 1, add_slash, &sum, no_error()));
}

static void a_plan_has_the_gas_of_both_events(void **unused)
{
    (void)unused;
    chain_set(&chain, "gas_price_min", 2);
    const uint64_t gas = client_fee_bound(rig.client, dsdn_EVENT_stake_deposited, 128, 1) +
                         client_fee_bound(rig.client, dsdn_EVENT_node_registered, ADOPTION_MESSAGE_MAX, 1);
    succeeds(PLAN(1, .zone = NULL));
    assert_true(gas && t.price.amount == STAKE + MARGIN + 3 * ROW_FEE + gas && t.price.balance == 1000 * TOKEN);
}

static void force_is_not_advised_for_last_copies(void **unused)
{
    (void)unused;
    rig_become(ALICE);
    progress = (struct dsdn_retire_progress){.chunks = 1, .stuck = 1, .last_copies = 1};
    fails(INCOMPLETE, "no other node", retire(true, false));
    assert_lacks(rig.error.message, "--force");
}

static void a_node_stays_if_it_gets_work_just_before_it_leaves(void **unused)
{
    (void)unused;
    rig_become(ALICE);
    progress = (struct dsdn_retire_progress){.workloads = UINT32_MAX};
    rising = &progress.workloads; /* the first look finds none */
    rig.cancels_at = rig.ticks + 2000;
    fails(INTERRUPTED, "",
          client_node_retire(rig.client, &(struct retire_request){.prefix = hex_of(rig_key(NODE_0), 8)},
                             &retired, no_error()));
    assert_true(!retired.left && rig.submitted_cnt == 1 && dsdn_equal32(retired.node, rig_key(NODE_0)));
}

static void a_stake_has_the_role_of_its_node(void **unused)
{
    (void)unused;
    uint8_t id[32];
    chain_node(&chain, (uint8_t[32]){0xab, 0xcd, 0xef, 1}, DSDN_NODE_ROLE_VALIDATOR, 0, DSDN_NODE_ACTIVE);
    assert_true(client_node_is_abbreviated("ABCDEF01") && !client_node_is_abbreviated("abcdef01x"));
    succeeds(client_node_expand(rig_state(), NULL, "ABCDEF01", id, no_error()));
    rig_become(ALICE);
    succeeds(agent_begin(rig.client, AGENT_WRITES, no_error()));
    fails(AUTHORITY, "STAKE_OWNER", client_stake(rig.client, id, 9, false, no_error()));
}

#define TEST(name) cmocka_unit_test_setup_teardown(name, start, rig_end)

int main(void)
{
    const struct CMUnitTest tests[] = {
        TEST(each_failure_of_a_node_is_explained),
        TEST(a_plan_refuses_what_the_log_would),
        TEST(the_operators_terms_replace_the_nodes),
        TEST(one_transaction_stakes_what_is_missing_and_registers_all),
        TEST(a_bond_is_sent_once_and_only_to_a_registered_node),
        TEST(a_retirement_times_out_only_if_nothing_moves_or_has_a_deadline),
        TEST(a_node_that_has_left_may_still_be_needed),
        TEST(a_datacenter_needs_the_stake_of_its_class),
        TEST(a_new_operator_stakes_and_takes_over_in_one_transaction),
        TEST(a_prefix_must_name_one_node),
        TEST(a_conviction_counts_whoever_has_brought_it),
        TEST(a_plan_has_the_gas_of_both_events),
        TEST(force_is_not_advised_for_last_copies),
        TEST(a_node_stays_if_it_gets_work_just_before_it_leaves),
        TEST(a_stake_has_the_role_of_its_node),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
