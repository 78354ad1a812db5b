/* coordinator_intake.c: how transactions reach the coordinator: POST /bundles, --bundles and the faucet. */
#include "tests/simulator/scenarios/desk.h"

#include "log/key_file.h"
#include "roles/chain/queries.h"
#include "roles/dsdn.h"
#include "products/network/coordinator/sample.h"
#include "services/host/faucet_work.h"

#define FREE_GAS     "gas_price_min=0"
#define BUNDLES_FILE "bundles"

static struct dsdn_buffer body;

static const struct dsdn_state *state(void)
{
    return daemon_state(network.coordinator);
}

static uint64_t balance(const struct dsdn_sign_key *key)
{
    return dsdn_chain_balance(state(), key->public_key);
}

static void start(void)
{
    network_start();
    desk_open(network.coordinator);
}

static void add(struct desk_bundle b)
{
    SIM_CHECK(!dsdn_buffer_add(&body, b.bytes, b.len, NULL), "out of memory");
}

static struct desk_bundle forged(uint64_t nonce)
{
    struct desk_bundle b = desk_transfer(network.users[0], nonce, 1);
    b.bytes[DSDN_BUNDLE_AT_SIGNATURE] ^= 1;
    return b;
}

/* Sends what was added. */
static void send_body(long status)
{
    POST_BYTES(status, "/bundles", ((struct dsdn_view){body.bytes, body.len}));
    dsdn_buffer_free(&body);
}

/* ---- POST /bundles ---- */

static void answer_each_transaction(const struct user *u)
{
    const struct desk_bundle first = desk_transfer(u, 1, 10), rival = desk_transfer(u, 1, 11), second = desk_transfer(u, 2, 20);
    POST(400, "/bundles", "%s", "");
    HAS("{'code':'MALFORMED'}");
    POST(400, "/bundles", "junk");
    HAS("{'accepted':[],'refused':[{'index':0,'id':null,'code':'MALFORMED'}]}");
    add(forged(3));
    add(first);
    add(rival);
    add(first);
    add(second);
    send_body(202);
    HAS("{'accepted':['%s','%s','%s'],'refused':[{'index':0,'code':'BAD_SIGNATURE'},{'index':2,'id':'%s','code':'NONCE_TAKEN'}]}",
        desk_hex(first.id), desk_hex(first.id), desk_hex(second.id), desk_hex(rival.id));
    add(rival);
    add(forged(3));
    send_body(409);
    add(forged(3));
    add(rival);
    send_body(403);
    add(first);
    send_body(202);
}

static void stop_at_the_sixteenth_forgery(const struct user *u)
{
    for (int i = 0; i < 16; i++) add(forged(3));
    add(desk_transfer(u, 3, 1000));
    send_body(403);
    for (int i = 0; i < 15; i++) add(forged(3));
    add(desk_transfer(u, 3, 30));
    send_body(202);
}

/* The restart replays two hours of batches that are not final.  The gap before its nonce keeps the transfer out of a batch until then. */
SCENARIO(intake_survives_a_long_replay, 2)
{
    network_create(seed, (struct network_plan){.users = 1, .committee = seed % 2 ? 0 : 4});
    start();
    sim_run(2 * HOUR);
    const uint64_t before = balance(&network.operator->key);
    add(desk_transfer(network.users[0], 2, 77));
    send_body(202);
    for (uint32_t i = 0; i < network.daemon_cnt; i++) machine_lose_power(network.daemons[i]->machine);
    start();
    SIM_AWAIT(balance(&network.operator->key) == before + 77, 5 * MINUTE);
    network_end();
}

SCENARIO(intake_of_requests, 1)
{
    network_create(seed, (struct network_plan){.users = 1, .parameters = FREE_GAS});
    const struct user *u = network.users[0];
    start();
    celestia.halted = true;
    answer_each_transaction(u);
    stop_at_the_sixteenth_forgery(u);
    for (uint64_t nonce = 4; nonce < 304; nonce++) add(desk_transfer(u, nonce, 1)); /* more than one turn of the loop takes */
    send_body(202);
    HAS("{'refused':[]}");
    (void)desk_string("accepted.299");
    GET(200, "/metrics");
    METRIC("bundles_total{answer='ACCEPTED'}", 303);
    METRIC("bundles_total{answer='KNOWN'}", 2);
    METRIC("bundles_total{answer='BAD_SIGNATURE'}", 34);

    sim_run(10 * SECOND); /* all are in batches; a disk that takes no batch would end the program */
    network.coordinator->machine->disk_full = true;
    add(desk_transfer(u, 304, 1000));
    send_body(503);
    network.coordinator->machine->disk_full = false;
    machine_lose_power(network.coordinator->machine);
    celestia.halted = false;
    network_start();
    SIM_AWAIT(balance(&network.operator->key) == 1000000 * TOKEN + 360, 5 * MINUTE);
    network_end();
}

/* No batch is signed before the power fails, so only the pool's journal has the transactions. */
SCENARIO(intake_is_durable, 1)
{
    network_create(seed, (struct network_plan){.users = 1, .parameters = FREE_GAS});
    for (uint64_t nonce = 1; nonce <= 8; nonce++) {
        start();
        add(desk_transfer(network.users[0], nonce, 1));
        send_body(202);
        machine_lose_power(network.coordinator->machine);
    }
    network_start();
    SIM_AWAIT(balance(&network.operator->key) == 1000000 * TOKEN + 8, 5 * MINUTE);
    network_end();
}

/* ---- --bundles ---- */

static char once_status[1 << 14];

static int publish_file(void *unused, struct dsdn_error *error)
{
    struct coordinator_options o = network.coordinator->options.coordinator;
    struct dsdn_text status;
    (void)unused;
    dsdn_text_init(&status, sizeof once_status, 0);
    o.bundles = BUNDLES_FILE;
    o.once = &status;
    int rc = coordinator_run(&o, error);
    (void)snprintf(once_status, sizeof once_status, "%.*s", (int)status.len, status.len ? status.bytes : "");
    desk.response.body = once_status;
    dsdn_text_free(&status);
    return rc;
}

static void save_body(void)
{
    FILE *file = fopen(BUNDLES_FILE, "wb");
    SIM_CHECK(file && fwrite(body.bytes, 1, body.len, file) == body.len && !fclose(file), "cannot write the file");
    dsdn_buffer_free(&body);
}

SCENARIO(intake_of_a_file, 1)
{
    network_create(seed, (struct network_plan){.users = 1, .parameters = FREE_GAS});
    struct daemon *c = network.coordinator;
    const struct desk_bundle first = desk_transfer(network.users[0], 1, 1);
    REFUSED(c->machine, publish_file, NULL, DSDN_E_NOT_FOUND, "opening " BUNDLES_FILE);
    for (uint64_t nonce = 1; nonce <= 300; nonce++) add(desk_transfer(network.users[0], nonce, 1));
    for (int i = 0; i < 12; i++) add(forged(301));
    add(first);
    save_body();
    SIM_CHECK(!process_run(c->machine, publish_file, NULL, NULL), "the file was not published");
    HAS("{'log':{'events':300},'pool':{'waiting':0,'answers':{'ACCEPTED':300,'BAD_SIGNATURE':12}},'publisher':{'flight':0,'posting':false}}");
    LOGGED(c, "was rejected: BAD_SIGNATURE", 10);
    LOGGED(c, desk_format("at offset %zu of " BUNDLES_FILE, 300 * first.len), 1);
    LOGGED(c, "(more are not shown)", 1);

    add(desk_transfer(network.users[0], 301, 1));
    add(first);
    body.len--;
    save_body();
    REFUSED(c->machine, publish_file, NULL, DSDN_E_MALFORMED, "no transaction starts here");
    network_start();
    SIM_AWAIT(balance(&network.operator->key) == 1000000 * TOKEN + 301, MINUTE);
    network_end();
}

static int write_sample(void *options, struct dsdn_error *error)
{
    struct dsdn_genesis genesis;
    FILE *file = fopen(BUNDLES_FILE, "wb");
    int rc = dsdn_genesis_load(&genesis, &dsdn_io_system, GENESIS_FILE, error);
    SIM_CHECK(file && !rc, "cannot begin the sample");
    rc = sample_write(options, &genesis, file, error);
    dsdn_genesis_free(&genesis);
    return fclose(file) ? DSDN_E_IO : rc;
}

/* 17 objects of three chunks, and one of two. */
SCENARIO(intake_of_a_sample, 1)
{
    network_create(seed, (struct network_plan){.users = 0});
    struct machine *m = network.coordinator->machine;
    struct genesis_options genesis = desk_genesis();
    struct sample_options sample = {.seed = seed, .events = 71, .per_bundle = 4};
    SIM_CHECK(!process_run(m, desk_write_genesis, &genesis, NULL) && !process_run(m, write_sample, &sample, NULL), "cannot write the sample");
    SIM_CHECK(!process_run(m, publish_file, NULL, NULL), "the sample was not published");
    HAS("{'log':{'events':71},'pool':{'answers':{'ACCEPTED':18}}}");
    sample.seed++; /* other owners, so the nonces do not collide */
    SIM_CHECK(!process_run(m, write_sample, &sample, NULL) && !process_run(m, publish_file, NULL, NULL),
              "the second sample was not published");
    HAS("{'log':{'events':142},'pool':{'answers':{'ACCEPTED':18}}}");
    network_start();
    SIM_CHECK(state()->tables[dsdn_TABLE_object].live_cnt == 2 * 18 &&
                  state()->tables[dsdn_TABLE_chunk].live_cnt == 2 * 53,
              "events were rejected");
    network_end();
}

/* ---- the faucet ---- */

#define LIMIT (1000 * TOKEN)

static const struct dsdn_sign_key *faucet_key(void)
{
    return &network.users[0]->key;
}

static void create_faucet(uint64_t seed, uint32_t version, uint64_t limit, uint64_t cooldown_s)
{
    network_create(seed, (struct network_plan){.version = version, .users = 1});
    network.coordinator->options.coordinator.faucet_key = "user-0/key";
    network.coordinator->options.coordinator.faucet_limit = limit;
    network.coordinator->options.coordinator.faucet_cooldown_s = cooldown_s;
}

static struct dsdn_sign_key stranger(uint8_t number)
{
    struct dsdn_sign_key key;
    dsdn_sign_key_from_seed(&key, (const uint8_t[32]){number});
    return key;
}

static const char *address_of(uint8_t number)
{
    const struct dsdn_sign_key key = stranger(number);
    return desk_hex(key.public_key);
}

static void await_open(void)
{
    SIM_AWAIT(desk_shows(desk_format("/faucet/%s?amount=1", address_of(255)), "{'bits':20}"), MINUTE);
}

/* Solves the challenge of the last response, and writes the target of the payment. */
static void solve(uint8_t number, char target[200])
{
    uint8_t challenge[32];
    uint64_t work = 0;
    SIM_CHECK(dsdn_hex_decode(desk_string("challenge"), 32, challenge), "the challenge is not hex");
    while (!faucet_work_solves(challenge, work)) work++;
    (void)snprintf(target, 200, "/faucet/%s?time=%s&work=%llu", address_of(number), desk_string("time"), ULL(work));
}

static void check_challenge(uint8_t number, uint64_t cooldown_ms)
{
    const struct dsdn_sign_key key = stranger(number);
    uint8_t bytes[112], challenge[32];
    memcpy(bytes, network.genesis, 32);
    memcpy(bytes + 32, faucet_key()->public_key, 32);
    memcpy(bytes + 64, key.public_key, 32);
    dsdn_store64(bytes + 96, cooldown_ms);
    dsdn_store64(bytes + 104, dsdn_head(state())->time_ms);
    dsdn_tagged("dsdn/faucet/1", bytes, sizeof bytes, challenge);
    HAS("{'genesis':'%s','faucet':'%s','cooldown_ms':'%llu','time':'%llu','challenge':'%s'}", desk_hex(network.genesis),
        desk_hex(faucet_key()->public_key), ULL(cooldown_ms), ULL(dsdn_head(state())->time_ms), desk_hex(challenge));
}

static void refuse_bad_requests(void)
{
    GET(400, "/faucet/%s?amount=0", address_of(1));
    GET(400, "/faucet/%s", desk_hex(faucet_key()->public_key));
    HAS("{'code':'PARAMETER','message':'~own address'}");
    GET(400, "/faucet/%064d", 0);
    HAS("{'code':'PARAMETER','message':'~not a public key'}");
    GET(400, "/faucet/%s?amount=%llu", address_of(1), ULL(LIMIT + 1));
    HAS("{'code':'EXCEEDS_LIMIT'}");
    POST(403, desk_format("/faucet/%s?work=1", address_of(1)), "%s", "");
    HAS("{'code':'PROOF_INVALID','message':'~are needed'}");
}

SCENARIO(faucet_pays_once_for_a_proof, 1)
{
    const struct dsdn_sign_key payee = stranger(1);
    char target[200];
    create_faucet(seed, 0, 0, 600);
    start();
    GET(503, "/faucet/%s", address_of(1));
    HAS("{'code':'FAUCET_BUSY','message':'~not open yet'}");
    await_open();
    refuse_bad_requests();
    GET(200, "/faucet/%s", address_of(1));
    HAS("{'amount':'%llu'}", ULL(LIMIT));
    check_challenge(1, 10 * MINUTE);
    solve(1, target);
    POST(403, desk_format("/faucet/%s%s", address_of(2), strchr(target, '?')), "%s", "");
    HAS("{'code':'PROOF_INVALID','message':'~does not solve'}");
    sim_run(8 * MINUTE);
    POST(202, desk_format("%s&amount=500", target), "%s", "");
    HAS("{'amount':'500'}");
    POST(429, target, "%s", "");
    HAS("{'code':'COOLDOWN_ACTIVE','message':'~in 601 seconds'}");

    machine_lose_power(network.coordinator->machine);
    network_start();
    SIM_AWAIT(balance(&payee) == 500, MINUTE);
    sim_run(5 * MINUTE);
    POST(429, target, "%s", "");
    HAS("{'message':'~ask again in 2'}"); /* a little less than 300 seconds */
    sim_run(7 * MINUTE);
    POST(403, target, "%s", "");
    HAS("{'code':'PROOF_EXPIRED'}");
    GET(200, "/faucet/%s", address_of(1));
    LOGGED(network.coordinator, "opening the faucet", 1);
    network_end();
}

SCENARIO(faucet_challenge_lasts_an_hour, 1)
{
    char target[200];
    create_faucet(seed, 0, 0, 0);
    start();
    await_open();
    GET(200, "/faucet/%s", address_of(1));
    check_challenge(1, DAY);
    solve(1, target);
    sim_set_idle(20 * SECOND);
    sim_run(62 * MINUTE);
    POST(403, target, "%s", "");
    HAS("{'code':'PROOF_EXPIRED'}");
    network_end();
}

/* A payment that the faucet's key has signed, as before a restart. */
static void add_payment(uint64_t nonce, uint8_t number, uint64_t units)
{
    const struct dsdn_sign_key to = stranger(number);
    add(desk_sign(faucet_key(), nonce, 8, dsdn_EVENT_faucet_dispensed, &(struct dsdn_ev_faucet_dispensed){to.public_key, {0, units}}));
}

SCENARIO(faucet_counts_what_is_pending, 1)
{
    create_faucet(seed, 0, 1000000 * TOKEN, 0);
    start();
    await_open();
    uint64_t all = balance(faucet_key());
    GET(409, "/faucet/%s?amount=%llu", address_of(100), ULL(all)); /* it could not pay the fees */
    HAS("{'code':'FAUCET_EMPTY'}");
    GET(200, "/faucet/%s?amount=%llu", address_of(100), ULL(all - TOKEN));
    add_payment(3, 1, 600000 * TOKEN);
    send_body(202);
    GET(429, "/faucet/%s?amount=1", address_of(1));
    GET(409, "/faucet/%s?amount=%llu", address_of(100), ULL(all - 600000 * TOKEN));
    GET(200, "/faucet/%s?amount=%llu", address_of(100), ULL(all - 600001 * TOKEN));
    SIM_AWAIT(balance(faucet_key()) < 400000 * TOKEN, MINUTE);
    GET(200, "/faucet/%s?amount=%llu", address_of(100), ULL(all - 600001 * TOKEN)); /* it is not counted twice */

    celestia.halted = true;
    add_payment(2, 2, 1); /* below the highest nonce */
    for (uint8_t nonce = 4; nonce < 67; nonce++) add_payment(nonce, nonce, 1);
    send_body(202);
    GET(429, "/faucet/%s?amount=1", address_of(2));
    GET(200, "/faucet/%s?amount=1", address_of(100));
    add_payment(67, 67, 1);
    send_body(202);
    GET(503, "/faucet/%s?amount=1", address_of(100));
    HAS("{'code':'FAUCET_BUSY','message':'~65 pending'}");
    celestia.halted = false;
    await_open();

    network.users[0]->options.gas_price = 8;
    add(desk_transfer(network.users[0], 68, 1)); /* what it leaves is not predicted */
    send_body(202);
    GET(503, "/faucet/%s?amount=1", address_of(100));
    network_end();
}

static void restart_and_expect_terms(uint64_t limit, uint64_t cooldown_s)
{
    daemon_stop(network.coordinator);
    network.coordinator->options.coordinator.faucet_limit = limit;
    network.coordinator->options.coordinator.faucet_cooldown_s = cooldown_s;
    start();
    await_open();
    const struct dsdn_row_faucet *row = dsdn_faucet_at(state(), dsdn_faucet_find(state(), faucet_key()->public_key));
    SIM_CHECK(row->limit == limit && row->cooldown_ms == cooldown_s * SECOND, "the log has other terms");
}

SCENARIO(faucet_opens_with_its_terms, 1)
{
    create_faucet(seed, 0, 0, 0);
    struct daemon *c = network.coordinator;
    restart_and_expect_terms(5, 60);
    restart_and_expect_terms(6, 60);
    restart_and_expect_terms(6, 61);
    restart_and_expect_terms(6, 61);
    LOGGED(c, "opening the faucet", 3);

    daemon_stop(c);
    const struct dsdn_sign_key poor = stranger(2);
    c->options.coordinator.faucet_key = "coordinator/poor.key";
    SIM_CHECK(!dsdn_key_file_write(c->options.coordinator.faucet_key, &poor, NULL), "cannot write the key");
    start();
    sim_run(MINUTE);
    LOGGED(c, "cannot open the faucet: the account of --faucet-key has no tokens", 1);
    daemon_stop(c);
    c->options.coordinator.faucet_key = NULL;
    start();
    GET(404, "/faucet/%s", address_of(1));
    HAS("{'code':'NO_FAUCET'}");
    network_end();

    create_faucet(seed, 6, 0, 0);
    start();
    sim_run(MINUTE);
    LOGGED(network.coordinator, "must upgrade to 7.0.0", 1);
    GET(422, "/faucet/%s", address_of(1));
    HAS("{'code':'TYPE_DISABLED'}");
    network_end();
}
