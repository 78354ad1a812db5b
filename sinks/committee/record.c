#include "sinks/committee/record.h"

#include "sinks/publish/journal.h"

#include <stdio.h>
#include <stdlib.h>

struct dsdn_member_record {
    struct dsdn_journal *journal;
    char path[4096], old[4096 + 8];
    uint8_t genesis[32];
    uint64_t half;
};

static int pass_over(void *self, const uint8_t *payload, size_t len, struct dsdn_error *error)
{
    return (void)self, (void)payload, (void)len, (void)error, DSDN_OK;
}

static int open_journal(struct dsdn_member_record *r, struct dsdn_error *error)
{
    bool created;
    uint64_t cut;
    struct dsdn_journal_options options = {.io = &dsdn_io_system,
                                           .path = r->path,
                                           .kind = DSDN_JOURNAL_MEMBERS,
                                           .genesis = r->genesis,
                                           .payload_max = DSDN_RECORD_MAX,
                                           .record = pass_over};
    return dsdn_journal_open(&options, &r->journal, &created, &cut, error);
}

int dsdn_member_record_open(const char *path, const uint8_t genesis[32], uint64_t bytes_max,
                            struct dsdn_member_record **out, struct dsdn_error *error)
{
    struct dsdn_member_record *r = calloc(1, sizeof *r);
    char damaged[4096 + 12];
    *out = r;
    if (!r) return dsdn_fail(error, DSDN_E_NO_MEMORY, "no memory for a record of the members");
    snprintf(r->path, sizeof r->path, "%s", path);
    snprintf(r->old, sizeof r->old, "%s.old", path);
    snprintf(damaged, sizeof damaged, "%s.damaged", path);
    memcpy(r->genesis, genesis, 32);
    r->half = bytes_max / 2;
    int rc = open_journal(r, error);
    if ((rc == DSDN_E_CHECKSUM || rc == DSDN_E_FORMAT) && rename(r->path, damaged) == 0)
        rc = open_journal(r, error);
    if (!rc) return DSDN_OK;
    dsdn_member_record_close(r);
    *out = NULL;
    return rc;
}

void dsdn_member_record_close(struct dsdn_member_record *r)
{
    if (!r) return;
    dsdn_journal_close(r->journal);
    free(r);
}

void dsdn_member_record_add(struct dsdn_member_record *r, struct dsdn_view head, struct dsdn_view body)
{
    struct dsdn_member_message m;
    if (!r || dsdn_member_read(head.bytes, head.len, &m, NULL) ||
        (m.kind != DSDN_MEMBER_COMMIT && m.kind != DSDN_MEMBER_PARTIAL && m.kind != DSDN_MEMBER_SIGN))
        return;
    if (m.kind == DSDN_MEMBER_COMMIT && m.about.subject == DSDN_SUBJECT_BATCH && body.len > DSDN_HEADER_LEN)
        body.len = DSDN_HEADER_LEN;
    if (r->journal && dsdn_journal_bytes(r->journal) > r->half && rename(r->path, r->old) == 0) {
        dsdn_journal_close(r->journal);
        r->journal = NULL;
    }
    if (!r->journal && open_journal(r, NULL)) return;
    (void)dsdn_journal_append(r->journal, (const struct dsdn_view[]){head, body}, 2, NULL);
}
