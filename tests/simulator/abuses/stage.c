#include "tests/simulator/abuses/stage.h"

#include "log/hash.h"
#include "roles/committee/queries.h"
#include "products/network/coordinator/accounts.h"
#include "products/network/coordinator/parameters.h"
#include "statemachine/clock.h"
#include "statemachine/engine.h"

#include <stdio.h>

enum { DA_START = 100 };

static struct {
    struct dsdn_genesis genesis;
    struct dsdn_engine *engine;
    struct dsdn_batch_builder *builder;
    struct dsdn_prepared prepared;
    struct dsdn_sign_key sequencer, author;
    bool by_sequencer;
    uint64_t nonce; /* of the newest transaction */
    uint64_t protocol, now_ms, height, windows;
    struct reporter reporters[STAGE_VALIDATORS];
    uint32_t reporter_cnt;
    struct run run;
} stage;

static struct dsdn_error error;
#define MUST(call) SIM_CHECK(!(call), "%s", error.message)

/* A key begins with its person's number.  The simulator's signatures need no secret. */
static struct dsdn_sign_key sign_key_of(person who)
{
    struct dsdn_sign_key key = {.public_key = {0}};
    memset(key.public_key, 0x5e, 32);
    dsdn_store32(key.public_key, who);
    return key;
}

const uint8_t *key_of(person who)
{
    static struct dsdn_sign_key keys[16];
    static uint32_t next;
    struct dsdn_sign_key *key = &keys[next++ % 16];
    *key = sign_key_of(who);
    return key->public_key;
}

static enum side side_of(const uint8_t key[32])
{
    return dsdn_load32(key) < OTHER ? SIDE_PLAYER : SIDE_OTHERS;
}

const struct dsdn_state *stage_state(void)
{
    return dsdn_engine_state(stage.engine);
}

uint64_t stage_now(void)
{
    return stage.now_ms;
}

const struct run *stage_run(void)
{
    return &stage.run;
}

/* ---- the genesis ---- */

static void add_balance(struct accounts *a, person who, uint64_t units)
{
    struct genesis_account balance = {.units = units, .source = "the stage"};
    memcpy(balance.key, key_of(who), 32);
    MUST(accounts_put_balance(a, &balance, &error));
}

static void add_validators(struct accounts *a, person first, uint32_t cnt, uint64_t stake)
{
    for (uint32_t i = 0; i < cnt; i++) {
        struct genesis_validator validator = {.units = stake / cnt + (i ? 0 : stake % cnt), .source = "the stage"};
        memcpy(validator.key, key_of(first + i), 32);
        MUST(accounts_put_validator(a, &validator, &error));
        add_balance(a, first + i, 100000 * TOKEN);
        stage_reporter(first + i);
    }
}

static void make_genesis(const struct stage_plan *plan)
{
    static const uint8_t zero[32], ns[DSDN_NAMESPACE_LEN] = {[DSDN_NAMESPACE_LEN - 2] = 1}, start[32] = {1};
    static struct parameters parameters;
    const struct profile *profile;
    struct accounts accounts = {.balance_cnt = 0};
    char list[256], *rest = list;
    MUST(profile_find("mainnet", &profile, &error));
    memset(&parameters, 0, sizeof parameters);
    /* Time passes in whole windows here, so validators and delegators must join and leave where a window ends. */
    (void)snprintf(list, sizeof list, "validator_epoch_ms=3600000 %s", plan->parameters ? plan->parameters : "");
    for (const char *word; (word = strsep(&rest, " "));) SIM_CHECK(!*word || parameters_add(&parameters, word), "\"%s\" is invalid", word);
    add_validators(&accounts, PLAYER + VALIDATOR, plan->validators, plan->stakes[SIDE_PLAYER]);
    add_validators(&accounts, OTHER + VALIDATOR, OTHER_VALIDATORS, plan->stakes[SIDE_OTHERS]);
    add_balance(&accounts, PLAYER + WALLET, 40 * MILLION);
    add_balance(&accounts, OTHER + WALLET, ACCOUNTS_REST);
    const struct dsdn_ev_genesis_declared base = {
        .network_id = {(const uint8_t *)"stage", 5},
        .da_chain_id = {(const uint8_t *)"celestia", 8},
        .da_namespace = ns,
        .da_start = DA_START,
        .da_start_hash = start,
        .version_major = (uint16_t)newest_version(),
        .chain_profile = (uint8_t)profile->chain_profile,
        .feature_level = 2,
        .genesis_time = SIM_EPOCH_MS,
        .params = parameters_list(&parameters, profile, stage.protocol, false),
        .founder_keys = {stage.sequencer.public_key, 1, 32},
        .founder_m = 1,
        .coordinator = stage.sequencer.public_key,
        .tss_transcript = zero};
    MUST(accounts_declare(&accounts, profile, true, &base, &stage.genesis, &error));
    accounts_free(&accounts);
}

void stage_begin(struct stage_plan plan)
{
    memset(&stage, 0, sizeof stage);
    stage.sequencer = sign_key_of((plan.player_sequences ? PLAYER : OTHER) + SEQUENCER);
    stage.now_ms = SIM_EPOCH_MS;
    stage.height = DA_START + 1;
    stage.protocol = DSDN_PROTOCOL(newest_version(), 0, 0);
    make_genesis(&plan);
    MUST(dsdn_engine_new(&dsdn_catalogue, &(struct dsdn_engine_options){.hash_seed = sim.seed}, &stage.engine, &error));
    MUST(dsdn_engine_genesis(stage.engine, stage.genesis.bytes, stage.genesis.len, &error));
    stage.builder = dsdn_batch_builder_new();
    SIM_CHECK(stage.builder, "out of memory");
    run_observe(&stage.run, stage_state(), side_of);
    stage_windows(1);
}

struct run stage_end(uint64_t figure, uint64_t count)
{
    SIM_CHECK(dsdn_supply_sound(stage_state()) && !dsdn_head(stage_state())->outage_ms, "the supply or the clock is wrong");
    dsdn_prepared_free(&stage.prepared);
    dsdn_batch_builder_free(stage.builder);
    dsdn_engine_free(stage.engine);
    dsdn_genesis_free(&stage.genesis);
    stage.run.length_ms = stage.windows * WINDOW;
    stage.run.figure = figure;
    stage.run.count = count;
    return stage.run;
}

/* ---- transactions ---- */

void stage_open(person author)
{
    if (author != dsdn_load32(stage.author.public_key)) {
        uint32_t row = dsdn_sys_nonce_find(stage_state(), key_of(author));
        stage.nonce = row == DSDN_NO_ROW ? 0 : dsdn_sys_nonce_at(stage_state(), row)->highest;
    }
    stage.by_sequencer = !author;
    stage.author = sign_key_of(author);
    MUST(dsdn_batch_builder_begin(stage.builder, author ? DSDN_BUNDLE_POOL : DSDN_BUNDLE_AUTHORITY, author ? stage.author.public_key : NULL,
                                  author ? ++stage.nonce : 0, 0, &error));
}

/* NodeRegistered and ReceiptSigned end with a second signature. */
static void sign_embedded(const struct dsdn_event_desc *desc, uint8_t version, const char *field, const uint8_t signer[32], uint8_t *payload,
                          uint32_t len)
{
    static const uint8_t nobody[32];
    const struct dsdn_sign_key key = sign_key_of(dsdn_load32(signer));
    uint8_t digest[32];
    MUST(dsdn_embedded_message(desc, version, field, stage.genesis.hash, stage.by_sequencer ? nobody : stage.author.public_key,
                               stage.by_sequencer ? 0 : stage.nonce, payload, len, digest, &error));
    dsdn_sign(&key, digest, payload + len - 64);
}

void stage_event(uint32_t event, const void *fields)
{
    const struct dsdn_event_desc *desc = &dsdn_event_table.events[event];
    uint8_t payload[8192], version = dsdn_event_newest(desc, stage.protocol);
    uint32_t len;
    MUST(dsdn_event_encode(desc, version, fields, payload, sizeof payload, &len, &error));
    if (event == dsdn_EVENT_node_registered)
        sign_embedded(desc, version, "node_sig", ((const struct dsdn_ev_node_registered *)fields)->node_id, payload, len);
    if (event == dsdn_EVENT_receipt_signed) sign_embedded(desc, version, "signature", stage.sequencer.public_key, payload, len);
    MUST(dsdn_batch_builder_event(stage.builder, desc->type, version, payload, len, &error));
}

void stage_close(void)
{
    MUST(dsdn_batch_builder_end(stage.builder, stage.genesis.hash, stage.by_sequencer ? NULL : &stage.author, &error));
}

dsdn_outcome stage_apply(void)
{
    const struct dsdn_sys_row_head *head = dsdn_head(stage_state());
    struct dsdn_header header = {.sequence = head->sequence,
                                 .committee_epoch = head->authority_epoch,
                                 .time_ms = stage.now_ms,
                                 .origin = {.height = stage.height, .time_ms = stage.now_ms},
                                 .cursor = {stage.height, DSDN_CURSOR_END}};
    struct dsdn_view batch;
    dsdn_tagged("test/header", &stage.height, sizeof stage.height, header.origin.hash);
    memcpy(header.genesis, stage.genesis.hash, 32);
    memcpy(header.prev, head->batch_hash, 32);
    memcpy(header.publisher, head->authority, 32);
    MUST(dsdn_batch_builder_finish(stage.builder, &header, &stage.sequencer, &batch, &error));
    MUST(dsdn_prepare(&stage.prepared, &dsdn_catalogue, dsdn_engine_seed(stage.engine), batch.bytes, batch.len, &error));
    MUST(dsdn_engine_judge(stage.engine, &stage.prepared, NULL, &error));
    MUST(dsdn_engine_apply(stage.engine, &stage.prepared, &error));
    dsdn_batch_builder_reset(stage.builder);
    run_observe(&stage.run, stage_state(), side_of);
    for (uint32_t i = 0; i < stage.prepared.op_cnt; i++)
        if (stage.prepared.outcomes[i] != DSDN_RESULT(OK)) return stage.prepared.outcomes[i];
    return DSDN_RESULT(OK);
}

dsdn_outcome stage_submit(person author, uint32_t event, const void *fields)
{
    stage_open(author);
    stage_event(event, fields);
    stage_close();
    return stage_apply();
}

static const char *outcome_text(dsdn_outcome outcome)
{
    uint16_t code = DSDN_OUTCOME_CODE(outcome);
    return code ? dsdn_code_name(&dsdn_catalogue, code) : dsdn_outcome_name(DSDN_OUTCOME_NUMBER(outcome));
}

void stage_expect(dsdn_outcome expected, dsdn_outcome outcome, const char *file, int line)
{
    if (outcome != expected) sim_fail(file, line, "the outcome is %s instead of %s", outcome_text(outcome), outcome_text(expected));
}

void stage_pay(person from, person to, uint64_t units)
{
    DO(from, transfer, .to = key_of(to), .amount = {0, units}, .max_fee = {0, UINT64_MAX});
}

void stage_pay_gas(person payer, uint64_t units)
{
    enum { GAS = 29120 };
    stage_open(payer);
    ADD(fee_offered, GAS, units / GAS);
    ADD(transfer, .to = key_of(payer + SPARE), .amount = {0, 1}, .max_fee = {0, UINT64_MAX});
    stage_close();
    EXPECT(DSDN_RESULT(OK), stage_apply());
}

void stage_prove_double_signature(person validator)
{
    enum { SHOWN = DSDN_HEADER_LEN + 64, KIND_CERTIFICATE = 5 };
    const struct dsdn_sign_key key = sign_key_of(validator);
    uint8_t evidence[4 + 2 * SHOWN] = {0}, bytes[2][DSDN_HEADER_LEN], hash[2][32], message[32];
    struct dsdn_header header = {.sequence = dsdn_head(stage_state())->sequence, .time_ms = stage.now_ms};
    memcpy(header.genesis, stage.genesis.hash, 32);
    memcpy(header.publisher, stage.sequencer.public_key, 32);
    for (int i = 0; i < 2; i++, header.time_ms++) {
        dsdn_header_encode(&header, bytes[i]);
        dsdn_batch_hash(bytes[i], hash[i]);
    }
    for (int i = 0; i < 2; i++) {
        uint8_t *at = evidence + 4 + (memcmp(hash[i], hash[1 - i], 32) < 0 ? 0 : SHOWN);
        memcpy(at, bytes[i], DSDN_HEADER_LEN);
        dsdn_certificate_message(stage.genesis.hash, 0, header.sequence, hash[i], message);
        dsdn_sign(&key, message, at + DSDN_HEADER_LEN);
    }
    DO(OTHER + WALLET, slash_evidence_submitted, .target = key.public_key, .kind = KIND_CERTIFICATE, .evidence = {evidence, sizeof evidence});
}

/* ---- time ---- */

struct reporter *stage_reporter(person validator)
{
    for (uint32_t i = 0; i < stage.reporter_cnt; i++)
        if (stage.reporters[i].who == validator) return &stage.reporters[i];
    SIM_CHECK(stage.reporter_cnt < STAGE_VALIDATORS, "too many validators");
    stage.reporters[stage.reporter_cnt] = (struct reporter){validator, false, HONEST_PRICE};
    return &stage.reporters[stage.reporter_cnt++];
}

void stage_silence(person first, uint32_t cnt, bool silent)
{
    for (uint32_t i = 0; i < cnt; i++) stage_reporter(first + i)->silent = silent;
}

static void apply_at(uint64_t time_ms)
{
    stage.height += (time_ms - stage.now_ms + CELESTIA_BLOCK_MS - 1) / CELESTIA_BLOCK_MS;
    stage.now_ms = time_ms;
    EXPECT(DSDN_RESULT(OK), stage_apply());
}

void stage_next_block(void)
{
    apply_at(stage.now_ms + SECOND);
}

/* A window takes two batches, because one batch moves the fair clock by ten minutes at most. */
void stage_windows(uint64_t cnt)
{
    static const uint8_t root[32];
    while (cnt--) {
        uint64_t end_ms = SIM_EPOCH_MS + ++stage.windows * WINDOW;
        for (const struct reporter *r = stage.reporters; r < stage.reporters + stage.reporter_cnt; r++) {
            if (r->silent || !dsdn_validator_active(stage_state(), key_of(r->who))) continue;
            stage_open(r->who);
            ADD(validator_reported, .window_end = end_ms, .root = root, .version = stage.protocol, .price = r->price);
            stage_close();
        }
        apply_at(end_ms - WINDOW / 2);
        apply_at(end_ms);
    }
}
