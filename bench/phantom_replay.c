/* phantom_replay.c: the speed of replaying Phantom transactions with one input and two outputs, from memory.
 *
 *     bench-phantom-replay [TRANSACTIONS [SIGNED_TRANSACTIONS [THREADS]]]
 *
 * The first log is replayed without signatures, and its state grows by one row for each transaction.  The second is verified, and is
 * compared with the same threads calling only BIP-340.  Each figure is the best of three runs. */
#include "statemachine/replay.h"
#include "tests/phantom/chain.h"

#include <pthread.h>
#include <time.h>

enum { ANCHOR_TRANSACTIONS = 1024, RUNS = 3, THREADS_MAX = 64, CERTIFICATE_LEN = 71 };

/* A log in memory.  A record is its length as u32, a batch and its certificate. */
struct log {
    struct dsdn_source source;
    struct dsdn_buffer bytes;
    size_t at;
    uint64_t sequence;
    struct chain *chain;
};

static double now_s(void)
{
    struct timespec t;
    clock_gettime(CLOCK_MONOTONIC, &t);
    return (double)t.tv_sec + (double)t.tv_nsec * 1e-9;
}

static void keep_batch(struct log *log)
{
    const struct dsdn_batch *batch = &log->chain->prepared.batch;
    struct dsdn_sign_key seat = chain_seat(0);
    uint8_t message[32], signature[64], certificate[CERTIFICATE_LEN], len[4];
    const uint8_t *signatures[1] = {signature};
    uint32_t epoch = (uint32_t)batch->header.committee_epoch;
    dsdn_certificate_message(batch->header.genesis, epoch, batch->header.sequence, batch->hash, message);
    dsdn_sign(&seat, message, signature);
    CHAIN_MUST(dsdn_certificate_encode(epoch, signatures, 1, certificate, sizeof certificate) != CERTIFICATE_LEN);
    dsdn_store32(len, (uint32_t)batch->len);
    CHAIN_MUST(dsdn_buffer_add(&log->bytes, len, sizeof len, &chain_error));
    CHAIN_MUST(dsdn_buffer_add(&log->bytes, batch->bytes, batch->len, &chain_error));
    CHAIN_MUST(dsdn_buffer_add(&log->bytes, certificate, sizeof certificate, &chain_error));
}

static int next_record(struct dsdn_source *source, struct dsdn_buffer *buffer, struct dsdn_record *record, struct dsdn_error *error)
{
    struct log *log = (struct log *)source;
    if (log->at == log->bytes.len) return DSDN_E_AGAIN;
    size_t len = dsdn_load32(log->bytes.bytes + log->at);
    buffer->len = 0;
    int rc = dsdn_buffer_add(buffer, log->bytes.bytes + log->at + 4, len + CERTIFICATE_LEN, error);
    if (rc) return rc;
    *record = (struct dsdn_record){
        .sequence = log->sequence++, .batch = buffer->bytes, .len = len, .certificate = {buffer->bytes + len, CERTIFICATE_LEN}, .file = "memory"};
    log->at += 4 + len + CERTIFICATE_LEN;
    return DSDN_OK;
}

/* Splits a coin into halves. */
static void add_split(struct chain *c, const struct chain_coin *coin, struct chain_coin halves[2])
{
    static struct phantom_tx tx = {.input_cnt = 1, .output_cnt = 2};
    uint8_t signature[64] = {0}, payload[512];
    uint32_t len;
    halves[0] = (struct chain_coin){.value = (coin->value - CHAIN_FEE) / 2, .owner = coin->owner};
    tx.inputs[0] = chain_input(coin);
    tx.outputs[0] = tx.outputs[1] = (struct phantom_rec_output){.value = halves[0].value, .lock = coin->owner.key};
    phantom_tx_id(&tx, c->genesis.hash, halves[0].id);
    if (!c->unchecked) CHAIN_MUST(!phantom_schnorr_sign(coin->owner.secret, halves[0].id, NULL, signature));
    tx.witnesses[0] = (struct dsdn_view){signature, sizeof signature};
    CHAIN_MUST(phantom_tx_encode(&tx, payload, sizeof payload, &len, &chain_error));
    tx.witnesses[0] = (struct dsdn_view){0};
    chain_add_payload(c, PHANTOM_TYPE_utxo_tx_submitted, payload, len);
    halves[1] = halves[0];
    halves[1].index = 1;
}

static struct log make_log(size_t transactions, bool sign)
{
    static const struct dsdn_source_ops ops = {.next = next_record};
    struct phantom_row_profile profile = chain_profile();
    profile.mint_reward = profile.halving_mints = 1; /* the first mint gets the whole cap */
    profile.maturity = 0;
    struct log log = {.source = {.ops = &ops, .kind = "stream", .count = UINT64_MAX}, .chain = chain_new(&profile, 1)};
    struct chain_coin *coins = calloc(2 * transactions + 1, sizeof *coins);
    CHAIN_MUST(!coins);
    coins[0] = chain_mine(log.chain, 1);
    keep_batch(&log);
    log.chain->unchecked = !sign;
    for (size_t i = 0; i < transactions; i++) {
        add_split(log.chain, &coins[i], &coins[2 * i + 1]);
        if ((i + 1) % ANCHOR_TRANSACTIONS && i + 1 < transactions) continue;
        chain_anchor(log.chain);
        keep_batch(&log);
    }
    free(coins);
    return log;
}

static double replay_rate(size_t transactions, bool verify, unsigned threads)
{
    struct log log = make_log(transactions, verify);
    struct dsdn_replay_options options = {.jobs = threads, .checks = DSDN_CHECK_BODY | (verify ? DSDN_CHECK_SIGNATURES : 0), .end = UINT64_MAX};
    double best = 0;
    for (int run = 0; run < RUNS; run++) {
        struct dsdn_engine *engine;
        struct dsdn_replay_result result;
        log.at = log.sequence = 0;
        CHAIN_MUST(dsdn_engine_new(&phantom_catalogue, NULL, &engine, &chain_error));
        CHAIN_MUST(dsdn_engine_genesis(engine, log.chain->genesis.bytes, log.chain->genesis.len, &chain_error));
        double start = now_s();
        CHAIN_MUST(dsdn_replay(engine, &log.source, &options, &result, &chain_error));
        double rate = (double)transactions / (now_s() - start);
        CHAIN_MUST(phantom_ledger(dsdn_engine_state(engine))->transactions != transactions);
        dsdn_engine_free(engine);
        if (rate > best) best = rate;
    }
    dsdn_buffer_free(&log.bytes);
    chain_free(log.chain);
    return best;
}

static void *verify_only(void *count)
{
    struct chain_account account = chain_account(1);
    uint8_t signature[64];
    CHAIN_MUST(!phantom_schnorr_sign(account.secret, account.key, NULL, signature));
    for (size_t i = 0; i < *(const size_t *)count; i++) CHAIN_MUST(!phantom_schnorr_verify(account.key, account.key, signature));
    return NULL;
}

static double signature_rate(size_t signatures, unsigned threads)
{
    pthread_t ids[THREADS_MAX];
    size_t each = signatures / threads + 1;
    double best = 0;
    for (int run = 0; run < RUNS; run++) {
        double start = now_s();
        for (unsigned i = 0; i < threads; i++) CHAIN_MUST(pthread_create(&ids[i], NULL, verify_only, &each));
        for (unsigned i = 0; i < threads; i++) CHAIN_MUST(pthread_join(ids[i], NULL));
        double rate = (double)(each * threads) / (now_s() - start);
        if (rate > best) best = rate;
    }
    return best;
}

int main(int argc, char **argv)
{
    size_t plain = argc > 1 ? strtoul(argv[1], NULL, 10) : 1000000, signed_cnt = argc > 2 ? strtoul(argv[2], NULL, 10) : 40000;
    unsigned threads = argc > 3 ? (unsigned)strtoul(argv[3], NULL, 10) : 2;
    if (!plain || !signed_cnt || !threads || threads > THREADS_MAX) {
        (void)fprintf(stderr, "usage: bench-phantom-replay [TRANSACTIONS [SIGNED_TRANSACTIONS [THREADS]]]\n");
        return 1;
    }
    printf("replay            %9.0f transactions/s (target: 500000)\n", replay_rate(plain, false, threads));
    double verified = replay_rate(signed_cnt, true, threads), bare = signature_rate(signed_cnt, threads);
    printf("BIP-340 alone     %9.0f signatures/s\n", bare);
    printf("replay --verify   %9.0f transactions/s, %.0f %% of that (target: 80 %%)\n", verified, 100 * verified / bare);
    return 0;
}
