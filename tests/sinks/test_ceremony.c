/* The key ceremony of a committee, and the file with a member's share: everybody ends with the same key,
 * whoever lies is named by all others, and a wrong key is told from a damaged file. */
#include "tests/support/committee_util.h"

#include "log/hash.h"
#include "sinks/committee/message.h"
#include "sinks/committee/share.h"

enum { N = 4, T = 3 };

/* What the liar, the last member, does with a word of his own before it goes out. */
typedef void bend_fn(uint8_t *body, size_t len);

static void bend_nothing(uint8_t *body, size_t len)
{
    (void)body, (void)len;
}

static void bend_first_share(uint8_t *body, size_t len)
{
    (void)len;
    body[0] ^= 1;
}

static void bend_proof(uint8_t *body, size_t len)
{
    body[len - 1] ^= 1;
}

/* Signs a message anew, in place, after its body was changed. */
static void sign_again(const struct group *g, uint32_t place, uint8_t *bytes, size_t len)
{
    struct dsdn_member_message m;
    uint8_t head[DSDN_MEMBER_HEAD_LEN];
    assert_int_equal(dsdn_member_read(bytes, len, &m, NULL), 0);
    dsdn_member_write(&m, &g->keys[place], head);
    memcpy(bytes, head, sizeof head);
}

static uint8_t honest[32]; /* hash of the word that he changes */

/* Changes the liar's own word of a stage on the board that he shows. */
static void bend(const struct group *g, struct dsdn_buffer *board, uint64_t stage, bend_fn *how)
{
    uint8_t *p = board->bytes + DSDN_MEMBER_HEAD_LEN, *end = board->bytes + board->len;
    while (p < end) {
        size_t len = dsdn_load32(p);
        struct dsdn_member_message m;
        assert_int_equal(dsdn_member_read(p + 4, len, &m, NULL), 0);
        if (m.from == N && m.about.sequence == stage) {
            if (!*honest) memcpy(honest, m.body_hash, 32);
            if (memcmp(honest, m.body_hash, 32) == 0) { /* else the others showed him what he told them */
                how(p + 4 + DSDN_MEMBER_HEAD_LEN, len - DSDN_MEMBER_HEAD_LEN);
                sign_again(g, N - 1, p + 4, len);
            }
        }
        p += 4 + len;
    }
    sign_again(g, N - 1, board->bytes, board->len);
}

/* Runs a ceremony whose last member bends a word for those below `fooled`.  The others end alike: with a key,
 * or naming him. */
static void run(uint64_t stage, bend_fn *how, uint32_t fooled, const char *text)
{
    static struct group g;
    struct dsdn_ceremony *c[N];
    struct dsdn_buffer ask = {NULL, 0, 0}, answer = {NULL, 0, 0};
    struct dsdn_error why[N];
    int rc[N];
    bool told = !text;
    memset(honest, 0, sizeof honest);
    group_open(&g, N, T, c);
    for (uint32_t i = 0; i < N; i++) rc[i] = DSDN_E_AGAIN;
    for (int turn = 0; turn < 12; turn++)
        for (uint32_t i = 0; i < N; i++) {
            for (uint32_t k = 0; k < N; k++) {
                if (i == k || (i == N - 1 && k >= fooled)) continue; /* the others hear of him by asking */
                assert_int_equal(dsdn_ceremony_ask(c[i], k, &ask, NULL), 0);
                if (i == N - 1) bend(&g, &ask, stage, how);
                assert_int_equal(
                    dsdn_ceremony_hear(c[k], (struct dsdn_view){ask.bytes, ask.len}, &answer, NULL), 0);
                if (k == N - 1 && i < fooled) bend(&g, &answer, stage, how);
                dsdn_ceremony_take(c[i], (struct dsdn_view){answer.bytes, answer.len});
            }
            if (rc[i] == DSDN_E_AGAIN) rc[i] = dsdn_ceremony_step(c[i], &why[i]);
        }
    for (uint32_t i = 0; i + 1 < N; i++) {
        assert_int_equal(rc[i] != 0, text != NULL);
        if (!text) continue;
        if (!strstr(why[i].message, "member 4")) fail_msg("member %u says: %s", i + 1, why[i].message);
        told = told || strstr(why[i].message, text);
    }
    assert_true(told);
    for (uint32_t i = 0; i < N; i++) dsdn_ceremony_free(c[i]);
    dsdn_buffer_free(&ask);
    dsdn_buffer_free(&answer);
}

static void liars_are_named(void **state)
{
    (void)state;
    run(1, bend_nothing, N - 1, NULL);
    /* He tells two of them another package, or other shares, than the third. */
    run(1, bend_proof, 2, "conflicting messages");
    run(2, bend_first_share, 2, "conflicting messages");
    /* He tells all of them the same, and it is wrong. */
    run(1, bend_proof, N - 1, "invalid proof");
    run(2, bend_first_share, N - 1, "wrong share");
    run(3, bend_proof, N - 1, "different transcript");
}

/* The last member ends with a complaint of its own making.  Nobody else may be blamed for it. */
static void a_false_complaint_names_its_author(void **state)
{
    static const uint16_t accused[] = {1, N, N + 1, 0};
    static struct group g;
    (void)state;
    for (size_t n = 0; n < sizeof accused / sizeof *accused; n++) {
        struct dsdn_ceremony *c[N];
        struct dsdn_buffer ask = {NULL, 0, 0}, answer = {NULL, 0, 0};
        struct dsdn_error why = DSDN_ERROR_INIT;
        struct dsdn_member_message board, word;
        group_open(&g, N, T, c);
        for (int stage = 0; stage < 3; stage++) {
            for (uint32_t i = 0; i < 2 * (N - 1); i++) { /* all words reach the first member, and then the others */
                assert_int_equal(dsdn_ceremony_ask(c[0], 1 + i % (N - 1), &ask, NULL), 0);
                assert_int_equal(dsdn_ceremony_hear(c[1 + i % (N - 1)], (struct dsdn_view){ask.bytes, ask.len}, &answer, NULL), 0);
                dsdn_ceremony_take(c[0], (struct dsdn_view){answer.bytes, answer.len});
            }
            for (uint32_t i = 0; i < N; i++) assert_int_equal(dsdn_ceremony_step(c[i], NULL), DSDN_E_AGAIN);
        }
        assert_int_equal(dsdn_ceremony_ask(c[N - 1], 0, &ask, NULL), 0);
        assert_int_equal(dsdn_member_read(ask.bytes, ask.len, &board, NULL), 0);
        assert_int_equal(dsdn_member_read(ask.bytes + ask.len - (DSDN_MEMBER_HEAD_LEN + 32), DSDN_MEMBER_HEAD_LEN + 32, &word, NULL), 0);
        assert_true(word.from == N && word.about.sequence == 3);

        enum { COMPLAINT = 2 + DSDN_DKG_COMPLAINT_LEN };
        uint8_t bytes[2 * DSDN_MEMBER_HEAD_LEN + 4 + COMPLAINT] = {0}, *list = bytes + DSDN_MEMBER_HEAD_LEN;
        dsdn_store32(list, DSDN_MEMBER_HEAD_LEN + COMPLAINT);
        dsdn_store16(list + 4 + DSDN_MEMBER_HEAD_LEN, accused[n]);
        word.body = (struct dsdn_view){list + 4 + DSDN_MEMBER_HEAD_LEN, COMPLAINT};
        board.body = (struct dsdn_view){list, 4 + DSDN_MEMBER_HEAD_LEN + COMPLAINT};
        dsdn_member_write(&word, &g.keys[N - 1], list + 4);
        dsdn_member_write(&board, &g.keys[N - 1], bytes);
        dsdn_ceremony_take(c[0], (struct dsdn_view){bytes, sizeof bytes});
        assert_int_equal(dsdn_ceremony_step(c[0], &why), DSDN_E_PROOF);
        if (!strstr(why.message, "member 4") || !strstr(why.message, n ? "no valid member" : "valid share")) fail_msg("%s", why.message);
        for (uint32_t i = 0; i < N; i++) dsdn_ceremony_free(c[i]);
        dsdn_buffer_free(&ask);
        dsdn_buffer_free(&answer);
    }
}

/* Each side of one exchange learns what differs, and the others go on once the odd one is restarted. */
static void other_options(void **state)
{
    static struct group g;
    struct dsdn_ceremony *c[N], *odd;
    struct dsdn_buffer ask = {NULL, 0, 0}, answer = {NULL, 0, 0};
    struct dsdn_error what = DSDN_ERROR_INIT;
    const struct {
        uint32_t first, threshold;
        const char *text;
    } cases[] = {{0, T - 1, "threshold"}, {1, T, "list of members"}, {0, T, NULL}};
    (void)state;
    group_open(&g, N, T, c);
    for (size_t i = 0; i < sizeof cases / sizeof *cases; i++) {
        struct dsdn_ceremony_options o = {.key = &g.keys[1],
                                          .members = (const uint8_t(*)[32])g.ids + cases[i].first,
                                          .cnt = N - cases[i].first,
                                          .threshold = (uint16_t)cases[i].threshold};
        assert_int_equal(dsdn_ceremony_new(&o, &odd, NULL), 0);
        assert_int_equal(dsdn_ceremony_ask(odd, 2 - cases[i].first, &ask, NULL), 0);
        assert_int_equal(dsdn_ceremony_hear(c[2], (struct dsdn_view){ask.bytes, ask.len}, &answer, NULL), 0);
        dsdn_ceremony_take(odd, (struct dsdn_view){answer.bytes, answer.len});
        for (int side = 0; side < 2; side++) {
            assert_int_equal(dsdn_ceremony_differs(side ? odd : c[2], &what), cases[i].text != NULL);
            if (cases[i].text) assert_non_null(strstr(what.message, cases[i].text));
        }
        assert_int_equal(dsdn_ceremony_step(c[2], NULL), DSDN_E_AGAIN);
        dsdn_ceremony_free(odd);
    }
    for (uint32_t i = 0; i < N; i++) dsdn_ceremony_free(c[i]);
    dsdn_buffer_free(&ask);
    dsdn_buffer_free(&answer);
}

static void who_may_take_part(void **state)
{
    static struct group g;
    struct dsdn_ceremony *c[N], *more;
    struct dsdn_buffer ask = {NULL, 0, 0}, answer = {NULL, 0, 0};
    struct dsdn_sign_key stranger;
    struct dsdn_error error = DSDN_ERROR_INIT;
    uint8_t seed[32] = {77};
    (void)state;
    group_open(&g, N, T, c);
    struct dsdn_ceremony_options o = {
        .key = &g.keys[0], .members = (const uint8_t(*)[32])g.ids, .cnt = N, .threshold = N + 1};
    assert_int_equal(dsdn_ceremony_new(&o, &more, NULL), DSDN_E_USAGE);
    dsdn_sign_key_from_seed(&stranger, seed);
    o.threshold = T;
    o.key = &stranger;
    assert_int_equal(dsdn_ceremony_new(&o, &more, NULL), DSDN_E_USAGE);
    /* One who begins a second time, because he was restarted, is no liar; but all have to begin anew. */
    o.key = &g.keys[1];
    assert_int_equal(dsdn_ceremony_new(&o, &more, NULL), 0);
    struct dsdn_ceremony *both[2] = {c[1], more};
    for (int i = 0; i < 2; i++) {
        assert_int_equal(dsdn_ceremony_ask(both[i], 0, &ask, NULL), 0);
        assert_int_equal(dsdn_ceremony_hear(c[0], (struct dsdn_view){ask.bytes, ask.len}, &answer, NULL), 0);
        assert_true(answer.len != 0);
    }
    assert_int_equal(dsdn_ceremony_step(c[0], &error), DSDN_E_INCOMPLETE);
    assert_non_null(strstr(error.message, "started twice"));
    /* Nobody else is heard. */
    ask.bytes[DSDN_MEMBER_HEAD_LEN - 1] ^= 1;
    assert_int_equal(dsdn_ceremony_hear(c[2], (struct dsdn_view){ask.bytes, ask.len}, &answer, NULL), 0);
    assert_int_equal(answer.len, 0);
    for (uint32_t i = 0; i < N; i++) dsdn_ceremony_free(c[i]);
    dsdn_ceremony_free(more);
    dsdn_buffer_free(&ask);
    dsdn_buffer_free(&answer);
}

static void share_file(void **state)
{
    struct path dir = scratch_make(), file = dir;
    struct dsdn_sign_key key, other;
    uint8_t seed[32] = {1}, public_share[32] = {9}, *bytes;
    struct dsdn_frost_secret_share share = {.id = 3, .scalar = {5, 6}, .group_key = {7}}, back;
    struct dsdn_share_lock by_key = {.key = &key}, by_other = {.key = &other},
                           by_phrase = {.passphrase = {(const uint8_t *)"open", 4}, .key = &key},
                           by_wrong = {.passphrase = {(const uint8_t *)"opem", 4}, .key = &key};
    size_t len;
    (void)state;
    dsdn_sign_key_from_seed(&key, seed);
    seed[0] = 2;
    dsdn_sign_key_from_seed(&other, seed);
    strcat(file.text, "/share");
    assert_int_equal(dsdn_share_file_write(file.text, &share, public_share, &by_key, NULL), 0);
    assert_int_equal(dsdn_share_file_write(file.text, &share, public_share, &by_key, NULL), DSDN_E_EXISTS);
    assert_int_equal(dsdn_share_file_read(file.text, &by_key, &back, NULL), 0);
    assert_memory_equal(&back, &share, sizeof share);
    assert_int_equal(dsdn_share_file_read(file.text, &by_other, &back, NULL), DSDN_E_USAGE);
    assert_int_equal(dsdn_share_file_read(file.text, &by_phrase, &back, NULL), DSDN_E_USAGE);
    /* Whichever byte is another one, it is not taken for a wrong key. */
    assert_int_equal(dsdn_io_read_file(&dsdn_io_system, file.text, 4096, &bytes, &len, NULL), 0);
    assert_int_equal(len, DSDN_SHARE_FILE_LEN);
    for (size_t i = 0; i < len; i++) {
        bytes[i] ^= 0x10;
        assert_int_equal(dsdn_io_write_file(&dsdn_io_system, file.text, bytes, len, NULL), 0);
        assert_int_equal(chmod(file.text, 0600), 0);
        assert_int_equal(dsdn_share_file_read(file.text, &by_key, &back, NULL),
                         i < 8 ? DSDN_E_FORMAT : DSDN_E_CHECKSUM);
        bytes[i] ^= 0x10;
    }
    assert_int_equal(dsdn_io_write_file(&dsdn_io_system, file.text, bytes, len - 1, NULL), 0);
    assert_int_equal(chmod(file.text, 0600), 0);
    assert_int_equal(dsdn_share_file_read(file.text, &by_key, &back, NULL), DSDN_E_TRUNCATED);
    assert_int_equal(chmod(file.text, 0644), 0);
    assert_int_equal(dsdn_share_file_read(file.text, &by_key, &back, NULL), DSDN_E_USAGE);
    unlink(file.text);
    assert_int_equal(dsdn_share_file_write(file.text, &share, public_share, &by_phrase, NULL), 0);
    assert_int_equal(dsdn_share_file_read(file.text, &by_phrase, &back, NULL), 0);
    assert_memory_equal(&back, &share, sizeof share);
    struct dsdn_error why = DSDN_ERROR_INIT;
    assert_int_equal(dsdn_share_file_read(file.text, &by_key, &back, &why), DSDN_E_USAGE);
    assert_non_null(strstr(why.message, "encrypted with a passphrase"));
    assert_int_equal(dsdn_share_file_read(sub(&dir, "missing").text, &by_key, &back, NULL), DSDN_E_NOT_FOUND);
    assert_int_equal(dsdn_share_file_read(file.text, &by_wrong, &back, NULL), DSDN_E_USAGE);
    free(bytes);
    scratch_remove(&dir);
}

/* The first member hears a board of the second with this one word.  Returns whether it answers. */
static bool shows(const struct group *g, struct dsdn_ceremony *c, struct dsdn_member_message board,
                  const struct dsdn_member_message *word, uint32_t signer)
{
    uint8_t bytes[2 * DSDN_MEMBER_HEAD_LEN + 4 + 64] = {0}, *list = bytes + DSDN_MEMBER_HEAD_LEN;
    struct dsdn_buffer answer = {NULL, 0, 0};
    dsdn_store32(list, DSDN_MEMBER_HEAD_LEN + (uint32_t)word->body.len);
    dsdn_member_write(word, &g->keys[signer], list + 4);
    board.body = (struct dsdn_view){list, 4 + dsdn_load32(list)};
    dsdn_member_write(&board, &g->keys[board.from != 1], bytes);
    assert_int_equal(dsdn_ceremony_hear(c, (struct dsdn_view){bytes, DSDN_MEMBER_HEAD_LEN + board.body.len},
                                        &answer, NULL),
                     0);
    const bool answers = answer.len != 0;
    dsdn_buffer_free(&answer);
    return answers;
}

static void each_field_of_a_board_and_its_words_is_checked(void **state)
{
    enum {
        BOARD_KIND,
        OWN_BOARD,
        BOARD_OF_NOBODY,
        KIND,
        STAGE,
        NOBODY,
        GROUP,
        SESSION,
        SHORT,
        LONG,
        SIGNER,
        NOTHING
    };
    static const uint8_t zeros[33];
    static struct group g;
    struct dsdn_ceremony *c[N];
    uint8_t named[2 + 32 * N] = {T};
    (void)state;
    group_open(&g, N, T, c);
    memcpy(named + 2, g.ids, sizeof named - 2);
    for (int wrong = 0; wrong <= NOTHING; wrong++) {
        struct dsdn_error why = DSDN_ERROR_INIT;
        struct dsdn_member_message board = {.kind =
                                                wrong == BOARD_KIND ? DSDN_MEMBER_WORD : DSDN_MEMBER_BOARD,
                                            .from = wrong == OWN_BOARD         ? 1
                                                    : wrong == BOARD_OF_NOBODY ? 0
                                                                               : 2};
        struct dsdn_member_message word = {
            .kind = wrong == KIND ? DSDN_MEMBER_BOARD : DSDN_MEMBER_WORD,
            .from = wrong == NOBODY ? 0 : 3,
            .about = {.sequence = wrong == STAGE ? 4 : 0, .digest = {wrong == SESSION}},
            .body = {zeros, 32u + (wrong == LONG) - (wrong == SHORT)}};
        dsdn_tagged("dsdn/ceremony/1", named, sizeof named, board.genesis);
        if (wrong != GROUP) memcpy(word.genesis, board.genesis, 32);
        assert_int_equal(shows(&g, c[0], board, &word, wrong == SIGNER ? 1 : 2), wrong >= KIND);
        assert_int_equal(dsdn_ceremony_step(c[0], &why), DSDN_E_AGAIN);
        assert_string_equal(why.message, wrong == NOTHING ? "stage 1 of 4 is waiting for member 2 4"
                                                          : "stage 1 of 4 is waiting for member 2 3 4");
    }
    for (uint32_t i = 0; i < N; i++) dsdn_ceremony_free(c[i]);
}

/* Returns the length of the board that was sent. */
static size_t tell(struct dsdn_ceremony *const *c, uint32_t from)
{
    struct dsdn_buffer ask = {NULL, 0, 0};
    assert_int_equal(dsdn_ceremony_ask(c[from], !from, &ask, NULL), 0);
    dsdn_ceremony_take(c[!from], (struct dsdn_view){ask.bytes, ask.len});
    const size_t len = ask.len - DSDN_MEMBER_HEAD_LEN;
    dsdn_buffer_free(&ask);
    return len;
}

static int keep_nothing(void *self, const struct dsdn_frost_secret_share *share,
                        const uint8_t public_share[32], struct dsdn_error *error)
{
    (void)self, (void)share, (void)public_share;
    return dsdn_fail(error, DSDN_E_NO_SPACE, "full");
}

static void nobody_finishes_before_every_share_is_stored(void **state)
{
    static struct group g;
    struct dsdn_ceremony *c[N];
    (void)state;
    group_open(&g, 2, 2, c);
    dsdn_ceremony_free(c[1]);
    const struct dsdn_ceremony_options o = {.key = &g.keys[1],
                                            .members = (const uint8_t(*)[32])g.ids,
                                            .cnt = 2,
                                            .threshold = 2,
                                            .keep = keep_nothing};
    assert_int_equal(dsdn_ceremony_new(&o, &c[1], NULL), 0);
    for (int stage = 0; stage < 3; stage++) {
        assert_true(tell(c, 0) && tell(c, 1));
        assert_false(dsdn_ceremony_told(c[0]) || dsdn_ceremony_told(c[1]));
        assert_int_equal(tell(c, 0), 0); /* the other one has it all */
        assert_true(dsdn_ceremony_told(c[0]) && dsdn_ceremony_told(c[1]));
        assert_int_equal(dsdn_ceremony_step(c[0], NULL), DSDN_E_AGAIN);
        assert_int_equal(dsdn_ceremony_step(c[1], NULL), stage < 2 ? DSDN_E_AGAIN : DSDN_E_NO_SPACE);
    }
    tell(c, 1);
    assert_int_equal(dsdn_ceremony_step(c[0], NULL), DSDN_E_AGAIN);
    for (int i = 0; i < 2; i++) dsdn_ceremony_free(c[i]);
}

static void members_are_valid_distinct_and_ascending(void **state)
{
    static const uint16_t cases[][3] = {
        {0, 0, 1}, {1, 0, 1}, {2, 0, 1}, {0, 1, 0}}; /* two members and a threshold */
    static struct group g;
    struct dsdn_ceremony *c[N];
    uint8_t ids[2][32];
    (void)state;
    group_open(&g, 2, 2, c);
    for (size_t i = 0; i < sizeof cases / sizeof *cases; i++) {
        const struct dsdn_ceremony_options o = {
            .key = g.keys, .members = (const uint8_t(*)[32])ids, .cnt = 2, .threshold = cases[i][2]};
        for (int k = 0; k < 2; k++) memcpy(ids[k], g.ids[cases[i][k]], 32);
        assert_int_equal(dsdn_ceremony_new(&o, &c[2], NULL), DSDN_E_USAGE);
    }
    for (int i = 0; i < 2; i++) dsdn_ceremony_free(c[i]);
}

static void strangers_and_cut_boards_are_not_heard(void **state)
{
    (void)state;
    static struct group g;
    struct dsdn_ceremony *c[N];
    struct dsdn_buffer ask = {NULL, 0, 0}, answer = {NULL, 0, 0};
    struct dsdn_error why = DSDN_ERROR_INIT;
    group_open(&g, N, T, c);
    for (int i = 0; i < 4; i++) {
        assert_int_equal(dsdn_ceremony_ask(c[1], 0, &ask, NULL), 0);
        if (i == 0) ask.len = 3;
        if (i == 1) ask.bytes[12] ^= 1; /* another group, without a member's signature */
        if (i == 2) dsdn_store16(ask.bytes + 8, UINT16_MAX);
        if (i == 3) sign_again(&g, 1, ask.bytes, --ask.len);
        assert_int_equal(dsdn_ceremony_hear(c[0], (struct dsdn_view){ask.bytes, ask.len}, &answer, NULL), 0);
        assert_int_equal(answer.len != 0, i == 3);
        assert_int_equal(dsdn_ceremony_step(c[0], &why), DSDN_E_AGAIN);
        assert_non_null(strstr(why.message, "member 2 3 4"));
    }
    for (uint32_t i = 0; i < N; i++) dsdn_ceremony_free(c[i]);
    dsdn_buffer_free(&ask);
    dsdn_buffer_free(&answer);
}

static void the_service_manager_may_keep_a_share_readable(void **state)
{
    (void)state;
    const struct path dir = scratch_make(), file = sub(&dir, "share");
    const struct dsdn_share_lock lock = {.key = &(struct dsdn_sign_key){.secret = {1}}, .kept = true};
    struct dsdn_frost_secret_share share = {.id = 1};
    assert_int_equal(dsdn_share_file_write(file.text, &share, share.group_key, &lock, NULL), DSDN_OK);
    assert_int_equal(chmod(file.text, 0640), 0);
    assert_int_equal(dsdn_share_file_read(file.text, &lock, &share, NULL), DSDN_OK);
    assert_int_equal(truncate(file.text, 7), 0);
    assert_int_equal(dsdn_share_file_read(file.text, &lock, &share, NULL), DSDN_E_FORMAT);
    scratch_remove(&dir);
}

static void the_session_and_the_transcript_are_the_documented_hashes(void **state)
{
    (void)state;
    static struct group g;
    static struct dsdn_members members;
    struct dsdn_ceremony *c[N];
    struct dsdn_buffer board = {NULL, 0, 0};
    struct dsdn_sha256 words;
    uint8_t opening[3][32] = {{0}}, expected[32], transcript[32];
    group_open(&g, 2, 2, c);
    for (int stage = 0; stage < 4; stage++) {
        assert_true(tell(c, 0) && tell(c, 1));
        for (int i = 0; i < 2; i++)
            assert_int_equal(dsdn_ceremony_step(c[i], NULL), stage < 3 ? DSDN_E_AGAIN : DSDN_OK);
    }
    assert_int_equal(dsdn_ceremony_ask(c[1], 0, &board, NULL), 0);
    dsdn_tag_init(&words, "dsdn/transcript/1");
    const uint8_t *p = board.bytes + DSDN_MEMBER_HEAD_LEN;
    for (unsigned i = 0; i < 6; i++, p += 4 + dsdn_load32(p)) {
        struct dsdn_member_message m;
        assert_int_equal(dsdn_member_read(p + 4, dsdn_load32(p), &m, NULL), 0);
        assert_true(m.from == 1 + i % 2 && m.about.leader == m.from && m.about.sequence == i / 2);
        dsdn_sha256_update(&words, p + 4, dsdn_load32(p));
        memcpy(opening[0], m.genesis, 32);
        if (i < 2) memcpy(opening[m.from], m.body.bytes, 32);
        dsdn_tagged("dsdn/ceremony/session/1", opening, sizeof opening, expected);
        if (i >= 2) assert_memory_equal(m.about.digest, expected, 32);
    }
    dsdn_sha256_final(&words, expected);
    dsdn_ceremony_result(c[0], &members, transcript);
    assert_memory_equal(transcript, expected, 32);
    for (int i = 0; i < 2; i++) dsdn_ceremony_free(c[i]);
    dsdn_buffer_free(&board);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(liars_are_named),
        cmocka_unit_test(other_options),
        cmocka_unit_test(a_false_complaint_names_its_author),
        cmocka_unit_test(who_may_take_part),
        cmocka_unit_test(share_file),
        cmocka_unit_test(each_field_of_a_board_and_its_words_is_checked),
        cmocka_unit_test(nobody_finishes_before_every_share_is_stored),
        cmocka_unit_test(members_are_valid_distinct_and_ascending),
        cmocka_unit_test(strangers_and_cut_boards_are_not_heard),
        cmocka_unit_test(the_service_manager_may_keep_a_share_readable),
        cmocka_unit_test(the_session_and_the_transcript_are_the_documented_hashes),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
