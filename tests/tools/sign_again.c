/* sign_again.c: for test_accuse.sh: a member of a committee signs another batch for a place for which it
 * signed one already, and somebody keeps that in a journal of his own. usage: sign_again GENESIS KEY JOURNAL
 * SECOND: KEY is the member's, JOURNAL has what it signed before */
#include "log/genesis.h"
#include "log/hash.h"
#include "log/key_file.h"
#include "sinks/committee/record.h"
#include "sinks/publish/journal.h"

#include <stdio.h>

static struct dsdn_sign_key key;
static struct dsdn_genesis genesis;

/* The newest proposal, and the newest answer of this member to one. */
static struct {
    uint8_t proposal[DSDN_MEMBER_HEAD_LEN + DSDN_HEADER_LEN], header[DSDN_HEADER_LEN],
        partial[DSDN_MEMBER_HEAD_LEN + 64];
    bool found;
} seen;

static int look(void *self, const uint8_t *payload, size_t len, struct dsdn_error *error)
{
    struct dsdn_member_message m;
    (void)self;
    int rc = dsdn_member_read(payload, len, &m, error);
    if (rc || m.about.subject != DSDN_SUBJECT_BATCH) return rc;
    if (m.kind == DSDN_MEMBER_COMMIT && len == sizeof seen.proposal) memcpy(seen.proposal, payload, len);
    if (m.kind != DSDN_MEMBER_PARTIAL || !dsdn_member_said(&m, key.public_key) ||
        !dsdn_equal32(m.about.digest, seen.proposal + 68))
        return DSDN_OK;
    memcpy(seen.header, seen.proposal + DSDN_MEMBER_HEAD_LEN, sizeof seen.header);
    memcpy(seen.partial, payload, sizeof seen.partial);
    seen.found = true;
    return DSDN_OK;
}

static void put(struct dsdn_member_record *record, struct dsdn_member_message *m, enum dsdn_member_kind kind,
                struct dsdn_view body)
{
    uint8_t head[DSDN_MEMBER_HEAD_LEN];
    m->kind = kind;
    m->body = body;
    dsdn_member_write(m, &key, head);
    dsdn_member_record_add(record, (struct dsdn_view){head, sizeof head}, body);
}

static int again(char **argv, struct dsdn_error *error)
{
    struct dsdn_member_record *record;
    struct dsdn_member_message m;
    uint64_t left;
    int rc = dsdn_genesis_load(&genesis, &dsdn_io_system, argv[1], error);
    if (!rc) rc = dsdn_key_file_load(argv[2], &key, error);
    const struct dsdn_journal_options journal = {.io = &dsdn_io_system,
                                                 .path = argv[3],
                                                 .kind = DSDN_JOURNAL_MEMBERS,
                                                 .genesis = genesis.hash,
                                                 .payload_max = DSDN_RECORD_MAX,
                                                 .record = look};
    if (!rc) rc = dsdn_journal_read(&journal, &left, error);
    if (!rc && !seen.found)
        rc = dsdn_fail(error, DSDN_E_NOT_FOUND, "this member signed no batch in %s", argv[3]);
    if (!rc) rc = dsdn_member_read(seen.partial, sizeof seen.partial, &m, error);
    if (!rc) rc = dsdn_member_record_open(argv[4], genesis.hash, 1 << 20, &record, error);
    if (rc) return rc;
    seen.header[DSDN_HEADER_LEN - 1] ^= 1; /* of the body's hash */
    dsdn_batch_message(seen.header, m.about.digest);
    put(record, &m, DSDN_MEMBER_COMMIT, (struct dsdn_view){seen.header, sizeof seen.header});
    put(record, &m, DSDN_MEMBER_PARTIAL, (struct dsdn_view){seen.partial + DSDN_MEMBER_HEAD_LEN, 64});
    dsdn_member_record_close(record);
    return DSDN_OK;
}

int main(int argc, char **argv)
{
    struct dsdn_error error = DSDN_ERROR_INIT;
    if (argc == 5 && !dsdn_sign_self_test(&error) && !again(argv, &error)) return 0;
    fprintf(stderr, "sign_again: %s\n", argc == 5 ? error.message : "GENESIS KEY JOURNAL SECOND");
    return 1;
}
