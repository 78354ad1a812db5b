/* celestia_headers.h: headers of Celestia for tests: real ones from the files of tests/headers, and those of
 * a chain of our own, whose validators sign what a test wants.  Static functions only. */
#ifndef DSDN_TESTS_CELESTIA_HEADERS_H
#define DSDN_TESTS_CELESTIA_HEADERS_H

#include "tests/support/celestia_json.h"

#include "adapters/celestia/layout.h"
#include "adapters/celestia/square.h"

static struct dsdn_error error;

/* ---- real headers -------------------------------------------------------------------------------------- */

/* Every header of the chain files, in order of files and heights. */
struct headers {
    struct celestia_block **blocks;
    size_t cnt;
};

static inline void headers_add(struct headers *h, const json_t *json)
{
    h->blocks = realloc(h->blocks, (h->cnt + 1) * sizeof *h->blocks);
    assert_non_null(h->blocks);
    h->blocks[h->cnt++] = celestia_block_read(json);
}

static inline struct headers headers_read(const char *pattern)
{
    struct headers h = {NULL, 0};
    glob_t files = vector_glob(pattern);
    for (size_t f = 0; f < files.gl_pathc; f++) {
        json_t *json = vector_load(files.gl_pathv[f]), *one;
        size_t i;
        if (json_is_array(json))
            json_array_foreach(json, i, one) headers_add(&h, one);
        else
            headers_add(&h, json);
        json_decref(json);
    }
    globfree(&files);
    return h;
}

static inline void headers_free(struct headers *h)
{
    for (size_t i = 0; i < h->cnt; i++) celestia_block_free(h->blocks[i]);
    free(h->blocks);
}

/* ---- made headers ------------------------------------------------------------------------------------ */

enum { SET_MAX = 8, UNIVERSE = 160 };
#define EPOCH 1700000000

/* A header of a chain of our own, with the memory that its views need. */
struct made {
    struct dsdn_celestia_block block;
    uint8_t hashes[10][32];
    uint8_t addresses[SET_MAX][20], signatures[SET_MAX][64];
    uint32_t who[SET_MAX];
    struct dsdn_celestia_validator validators[SET_MAX];
    struct dsdn_celestia_vote votes[SET_MAX];
};

static struct dsdn_sign_key keys[UNIVERSE];
static struct dsdn_square empty_square;

static inline int prepare(void **state)
{
    (void)state;
    struct dsdn_layout layout;
    for (uint32_t i = 0; i < UNIVERSE; i++) dsdn_sign_key_from_seed(keys + i, (uint8_t[32]){(uint8_t)i, 1});
    if (dsdn_sign_self_test(&error) || dsdn_layout_build(NULL, 0, 1, &layout, &error)) return -1;
    int rc = dsdn_square_extend(layout.shares, 1, &empty_square, &error);
    dsdn_layout_free(&layout);
    return rc;
}

static inline int release(void **state)
{
    (void)state;
    dsdn_square_free(&empty_square);
    return 0;
}

static inline void sign_vote(struct made *m, uint32_t i)
{
    uint8_t message[DSDN_CELESTIA_VOTE_LEN_MAX];
    size_t len = dsdn_celestia_vote_bytes(&m->block.commit, i, m->block.header.chain_id, message);
    crypto_sign_detached(m->signatures[i], NULL, message, len, keys[m->who[i]].secret);
}

static inline void vote(struct made *m, uint32_t i, enum dsdn_celestia_flag flag)
{
    m->votes[i] = (struct dsdn_celestia_vote){.flag = flag, .time = {-62135596800, 0}};
    if (flag == DSDN_CELESTIA_ABSENT) return;
    m->votes[i].address = m->validators[i].address;
    m->votes[i].time = (struct dsdn_celestia_time){m->block.header.time.seconds + 1, (int32_t)i};
    m->votes[i].signature = (struct dsdn_view){m->signatures[i], 64};
    sign_vote(m, i);
}

/* Hashes and signs again what a test has changed. */
static inline void seal(struct made *m)
{
    dsdn_celestia_header_hash(&m->block.header, m->hashes[0]);
    for (uint32_t i = 0; i < m->block.validator_cnt; i++) vote(m, i, DSDN_CELESTIA_COMMIT);
}

static inline void set_of(uint32_t first, uint32_t cnt, int64_t power, uint8_t (*addresses)[20],
                          uint32_t *who, struct dsdn_celestia_validator *validators)
{
    for (uint32_t i = 0; i < cnt; i++) {
        const struct dsdn_sign_key *key = keys + (first + i) % UNIVERSE;
        uint8_t hash[32];
        crypto_hash_sha256(hash, key->public_key, 32);
        memcpy(addresses[i], hash, 20);
        who[i] = (first + i) % UNIVERSE;
        validators[i] = (struct dsdn_celestia_validator){{addresses[i], 20}, {key->public_key, 32}, power};
    }
}

/* Height h: cnt validators from `first` on, the next set beginning with `next`; `last`: the header before. */
static inline void make(struct made *m, int64_t height, uint32_t first, uint32_t next, uint32_t cnt,
                        const struct made *last)
{
    uint8_t addresses[SET_MAX][20];
    uint32_t who[SET_MAX];
    struct dsdn_celestia_validator validators[SET_MAX];
    memset(m, 0, sizeof *m);
    for (uint32_t i = 1; i < 10; i++) memset(m->hashes[i], (int)i, 32);
    set_of(first, cnt, 10, m->addresses, m->who, m->validators);
    set_of(next, cnt, 10, addresses, who, validators);
    dsdn_celestia_validators_hash(m->validators, cnt, m->hashes[1]);
    dsdn_celestia_validators_hash(validators, cnt, m->hashes[2]);
    if (last) memcpy(m->hashes[3], last->hashes[0], 32);
#define HASH(i)                                                                                              \
    (struct dsdn_view)                                                                                       \
    {                                                                                                        \
        m->hashes[i], 32                                                                                     \
    }
    struct dsdn_celestia_header *h = &m->block.header;
    *h = (struct dsdn_celestia_header){.version_block = 11,
                                       .version_app = 9,
                                       .chain_id = {(const uint8_t *)"made-1", 6},
                                       .height = height,
                                       .time = {EPOCH + 10 * height, 5},
                                       .last_commit_hash = HASH(5),
                                       .data_hash = {empty_square.data_root, 32},
                                       .validators_hash = HASH(1),
                                       .next_validators_hash = HASH(2),
                                       .consensus_hash = HASH(6),
                                       .app_hash = HASH(7),
                                       .last_results_hash = HASH(8),
                                       .evidence_hash = HASH(9),
                                       .proposer_address = m->validators[0].address};
    if (last) h->last_block_id = (struct dsdn_celestia_block_id){HASH(3), 1, HASH(4)};
    m->block.commit = (struct dsdn_celestia_commit){height, 0, {HASH(0), 1, HASH(4)}, m->votes, cnt};
#undef HASH
    m->block.validators = m->validators;
    m->block.validator_cnt = cnt;
    m->block.dah = dsdn_square_dah(&empty_square);
    seal(m);
}

static inline enum dsdn_celestia_check verdict(const struct made *m)
{
    enum dsdn_celestia_check check = DSDN_CELESTIA_OK;
    error = (struct dsdn_error)DSDN_ERROR_INIT;
    int rc = dsdn_celestia_verify(&m->block, NULL, &check, &error);
    assert_int_equal(rc == 0, check == DSDN_CELESTIA_OK);
    assert_int_equal(error.code, rc);
    return check;
}

#endif
