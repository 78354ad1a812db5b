/* Accusations that are found in the journals of a committee's members convict only the guilty. */
#include "tests/roles/dispute_rig.h"

/* What somebody asked member `who` about a word of its, as the journal has it: the batch, then the signers.
 */
static void record(struct dsdn_member_record *journal, uint32_t leader, const uint8_t *word,
                   const struct word_share *share)
{
    struct dsdn_member_message partial, ask;
    uint8_t head[DSDN_MEMBER_HEAD_LEN];
    assert_int_equal(dsdn_member_read(word, 260, &partial, NULL), 0);
    ask = partial;
    ask.from = group.ids[leader];
    ask.kind = DSDN_MEMBER_COMMIT;
    ask.body = (struct dsdn_view){word + 262, DSDN_HEADER_LEN};
    dsdn_member_write(&ask, &group.members[leader], head);
    dsdn_member_record_add(journal, (struct dsdn_view){head, sizeof head}, ask.body);
    ask.kind = DSDN_MEMBER_SIGN;
    ask.body = (struct dsdn_view){share->list, share->list_len};
    dsdn_member_write(&ask, &group.members[leader], head);
    dsdn_member_record_add(journal, (struct dsdn_view){head, sizeof head}, ask.body);
    dsdn_member_record_add(journal, (struct dsdn_view){word, DSDN_MEMBER_HEAD_LEN}, partial.body);
}

struct found {
    uint32_t cnt;
    enum dsdn_dispute_kind kind[4];
    uint8_t bytes[4][2 * WORD_MOST + 21 * WORD_SIGNER];
    size_t len[4];
};

static int on_found(void *self, const struct dsdn_accusation *e, struct dsdn_error *error)
{
    struct found *f = self;
    (void)error;
    assert_in_range(f->cnt, 0, 3);
    assert_memory_equal(e->of.member, group.members[2].public_key, 32);
    memcpy(f->bytes[f->cnt], e->bytes.bytes, e->bytes.len);
    f->kind[f->cnt] = e->kind;
    f->len[f->cnt++] = e->bytes.len;
    return 0;
}

/* Member 2 signs one batch for this leader and another one for that, and twice what is no signature; member 1
 * does nothing wrong.  Together the journals of both leaders show it. */
static void journals_convict(void **unused)
{
    (void)unused;
    uint8_t word[WORD_MOST], wrong[WORD_MOST];
    struct word_share share;
    struct dsdn_member_record *journal;
    static struct found found;
    static struct dsdn_error error;
    struct path dir = scratch_make();
    char paths[2][4096];
    open_seated(0);
    for (uint32_t i = 0; i < 2; i++) {
        snprintf(paths[i], sizeof paths[i], "%.4000s/%u", dir.text, i);
        assert_int_equal(dsdn_member_record_open(paths[i], chain.log.genesis.hash, 1 << 20, &journal, &error),
                         0);
        batch_word(2, 70, 100 + i, (uint8_t)i, word, &share);
        record(journal, i, word, &share);
        batch_word(1, 71, 100, 1, word, &share);
        record(journal, i, word, &share);
        batch_word(2, 80 + i, 100, 1, word, &share);
        share.partial[0] ^= 1;
        word_put(&(struct word_said){.genesis = chain.log.genesis.hash,
                                     .key = &group.members[2],
                                     .from = group.ids[2],
                                     .subject = 1,
                                     .sequence = 80 + i,
                                     .digest = word + 68,
                                     .content = {word + 262, DSDN_HEADER_LEN},
                                     .share = &share},
                 wrong);
        record(journal, i, wrong, &share);
        dsdn_member_record_close(journal);
    }
    const char *const both[] = {paths[0], paths[1]};
    const struct dsdn_accuse_search search = {chain_state(&chain), chain.log.genesis.hash, on_found, &found};
    assert_int_equal(dsdn_accuse_find(&search, both, 2, &error), 0);
    assert_int_equal(found.cnt, 2);
    for (uint32_t i = 0; i < found.cnt; i++) {
        gives(OK, open_by(BOB, (uint8_t)found.kind[i], found.bytes[i], found.len[i]));
        assert_int_equal(newest()->result, 1);
    }
    found.cnt = 0; /* it is known now */
    assert_int_equal(dsdn_accuse_find(&search, both, 2, &error), 0);
    assert_int_equal(found.cnt, 0);
    scratch_remove(&dir);
    chain_close(&chain);
}

/* One of member `who`'s, of a batch at this height, written into a journal as the answer to this leader. */
static void record_batch(struct dsdn_member_record *journal, uint32_t leader, uint32_t who, uint64_t sequence,
                         uint64_t height, uint8_t mark)
{
    uint8_t word[WORD_MOST];
    struct word_share share;
    batch_word(who, sequence, height, mark, word, &share);
    record(journal, leader, word, &share);
}

/* Who signs one batch for two leaders, or another one when the first can count no more, did nothing wrong;
 * and what others write under somebody's name is nothing, and does not hide what he did. */
static void journals_convict_nobody_else(void **unused)
{
    (void)unused;
    struct dsdn_member_record *journal;
    struct word_share share;
    static struct found found;
    static struct dsdn_error error;
    struct path dir = scratch_make(), written = dir;
    uint8_t word[WORD_MOST], forged[WORD_MOST];
    open_seated(0);
    strcat(written.text, "/journal");
    const char *const path[] = {written.text};
    const struct dsdn_accuse_search search = {chain_state(&chain), chain.log.genesis.hash, on_found, &found};
    assert_int_equal(dsdn_member_record_open(written.text, chain.log.genesis.hash, 1 << 20, &journal, &error),
                     0);
    for (uint32_t leader = 0; leader < 2; leader++) {
        record_batch(journal, leader, 1, 70, 100, 1);
        record_batch(journal, leader, 0, 71, 100 + leader * 1201, (uint8_t)leader);
        record_batch(journal, leader, leader, 72, 100, (uint8_t)leader);
    }
    for (uint32_t who = 0; who < 3; who += 2) { /* the journal's owner signs in the name of two others */
        batch_word(who, 73, 100, 1, word, &share);
        memcpy(forged, word, sizeof forged);
        forged[262 + 40] ^= 1; /* another batch than was signed */
        record(journal, 1, forged, &share);
        record(journal, 1, word, &share);
        batch_word(who, 73, 100, 2, word, &share);
        const struct word_said said = {.genesis = chain.log.genesis.hash,
                                       .key = &group.members[1],
                                       .from = group.ids[who],
                                       .subject = 1,
                                       .sequence = 73,
                                       .digest = word + 68,
                                       .content = {word + 262, DSDN_HEADER_LEN},
                                       .share = &share};
        word_put(&said, forged);
        record(journal, 1, forged, &share);
    }
    assert_int_equal(dsdn_accuse_find(&search, path, 1, &error), 0);
    assert_int_equal(found.cnt, 0);

    /* One of the two signed it, too. */
    batch_word(2, 73, 100, 2, word, &share);
    record(journal, 0, word, &share);
    assert_int_equal(dsdn_accuse_find(&search, path, 1, &error), 0); /* it is still in use */
    assert_int_equal(found.cnt, 1);
    assert_int_equal(found.kind[0], TWO_BATCHES);
    gives(OK, open_by(BOB, TWO_BATCHES, found.bytes[0], found.len[0]));
    assert_int_equal(newest()->result, 1);
    for (uint32_t i = 0; i < SEATS; i++) assert_int_equal(staked(i), i == 2 ? STAKE - STAKE / 10 : STAKE);

    /* A file that is cut off proves what is left of it. */
    record_batch(journal, 0, 2, 74, 100, 1);
    record_batch(journal, 0, 2, 74, 100, 2);
    record_batch(journal, 0, 2, 75, 100, 1);
    dsdn_member_record_close(journal);
    struct stat status;
    assert_int_equal(stat(written.text, &status), 0);
    for (off_t cut = 1; cut < 3000; cut += 700) {
        assert_int_equal(truncate(written.text, status.st_size - cut), 0);
        found.cnt = 0;
        assert_int_equal(dsdn_accuse_find(&search, path, 1, &error), 0);
        assert_int_equal(found.cnt, cut < 1300 /* the batch behind it */);
    }
    scratch_remove(&dir);
    chain_close(&chain);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(journals_convict),
        cmocka_unit_test(journals_convict_nobody_else),
    };
    if (dsdn_sign_self_test(NULL)) return 1;
    return cmocka_run_group_tests(tests, NULL, NULL);
}
