#include "products/storage/client/buckets/bucket_report.h"

#include "client/money/rent.h"
#include "products/storage/client/buckets/bucket_census.h"
#include "products/storage/client/buckets/bucket_health.h"
#include "products/storage/client/buckets/bucket_history.h"
#include "products/storage/client/buckets/bucket_lock.h"
#include "client/describe.h"
#include "products/storage/client/files/tier.h"
#include "products/storage/buckets/lifecycle.h"
#include "products/storage/files/format/format.h"
#include "products/storage/formats/s3/rules.h"
#include "views/tokens.h"

#include <inttypes.h>
#include <stdlib.h>

const char *client_bucket_address(const struct bucket_id *id, char out[BUCKET_ADDRESS_CAP])
{
    char owner[65], head[65];
    dsdn_hex_encode(id->owner, 32, owner);
    dsdn_hex_encode(id->head, 32, head);
    (void)snprintf(out, BUCKET_ADDRESS_CAP, "dsdn://%s/%s", owner, head);
    return out;
}

const char *client_bucket_cipher(const struct bucket_settings *settings)
{
    return settings->enc == DSDN_FILE_PLAIN ? "none" : settings->enc == DSDN_FILE_AES ? "aes" : "xchacha";
}

void client_bucket_line(const struct report *r, const struct bucket *bucket)
{
    const struct bucket_settings *b = bucket_settings(bucket);
    fprintf(r->out, "%-24s  %-7s  ", b->name, b->enc == DSDN_FILE_PLAIN ? TR(r, "public") : TR(r, "private"));
    if (b->features.erasure.data)
        fprintf(r->out, "%u+%u", b->features.erasure.data, b->features.erasure.parity);
    else
        fputs(TR_COUNTED(r, b->copies, "copy", "copies"), r->out);
    if (b->features.tier) fprintf(r->out, "  %s", tier_terms[b->features.tier].name);
    if (*b->writer.name) fprintf(r->out, TR(r, "  written by %s"), b->writer.name);
    fputc('\n', r->out);
}

/* ---- status ---- */

static void put_spool(struct dsdn_text *t, const struct space_status *status,
                      const struct writers_backlog *others)
{
    uint64_t age_ms = status->unpublished_age_ms > others->unpublished_age_ms ? status->unpublished_age_ms
                                                                              : others->unpublished_age_ms;
    dsdn_text_member_u64(t, "unpublished", status->unpublished_cnt + others->unpublished_cnt);
    dsdn_text_member_u64(t, "unpublished_age_ms", age_ms);
    dsdn_text_member_u64(t, "unstored_bytes", status->packs.unstored_bytes + others->unstored_bytes);
    if (others->unknown) client_describe_bool(t, "writer_unreachable", true);
}

static void print_spool(const struct report *r, const struct space_status *status,
                        const struct writers_backlog *others)
{
    char age[REPORT_DURATION_LEN];
    if (status->unpublished_cnt)
        report_line(r, TR(r, "unpublished: %s and %llu bytes are only on this machine, the oldest for %s"),
                    TR_COUNTED(r, status->unpublished_cnt, "change", "changes"), (unsigned long long)status->packs.unstored_bytes,
                    report_duration(r->words, status->unpublished_age_ms, age));
    if (others->unpublished_cnt)
        report_line(r,
                    TR(r, "unpublished: %s and %llu bytes are only in a writer's spool, the oldest for %s"),
                    TR_COUNTED(r, others->unpublished_cnt, "change", "changes"),
                    (unsigned long long)others->unstored_bytes,
                    report_duration(r->words, others->unpublished_age_ms, age));
    if (others->unknown)
        report_line(r, "%s", TR(r, "unpublished: not known, because a writer cannot be asked"));
    else if (!status->unpublished_cnt && !others->unpublished_cnt)
        report_line(r, "%s", TR(r, "unpublished: nothing"));
}

struct census {
    struct bucket_census log;
    bool surveyed;
    struct bucket_usage usage;
};

static void print_share(const struct report *r, const char *format, const struct bucket_share *share)
{
    char tokens[CLI_TOKENS_LEN];
    if (share->packs) report_line(r, format, (unsigned long long)share->bytes, cli_tokens_text(share->rent_per_day, tokens));
}

static void put_usage(struct dsdn_text *t, const struct bucket_usage *u)
{
    dsdn_text_member_u64(t, "objects", u->objects);
    dsdn_text_member_u64(t, "object_bytes", u->object_bytes);
    dsdn_text_member_u64(t, "live_bytes", u->live_bytes);
    dsdn_text_member_u64(t, "commits", u->commits);
    dsdn_text_member_u64(t, "history_bytes", u->history.bytes);
    dsdn_text_member_decimal(t, "history_rent_per_day", u->history.rent_per_day);
    dsdn_text_member_u64(t, "snapshots", u->snapshots);
    dsdn_text_member_u64(t, "snapshot_bytes", u->snapshot.bytes);
    dsdn_text_member_decimal(t, "snapshot_rent_per_day", u->snapshot.rent_per_day);
    dsdn_text_member_u64(t, "unused_bytes", u->unused.bytes);
    dsdn_text_member_decimal(t, "unused_rent_per_day", u->unused.rent_per_day);
}

static void print_layout(const struct report *r, const struct bucket_settings *b)
{
    const struct bucket_features *f = &b->features;
    report_line(r, TR(r, "format:      %u"), bucket_format(b));
    if (f->erasure.data)
        report_line(r, TR(r, "erasure:     %u+%u; small writes have %u copies until they are merged"), f->erasure.data, f->erasure.parity, bucket_copies(b));
    else
        report_line(r, TR(r, "copies:      %u"), b->copies);
    if (f->volume_size) report_line(r, TR(r, "volumes:     up to %u MiB"), (unsigned)(f->volume_size >> 20));
    if (f->versioning) report_line(r, "%s", f->versioning == BUCKET_VERSIONING_ON ? TR(r, "versioning:  on") : TR(r, "versioning:  suspended"));
}

static void print_stored(const struct report *r, const struct bucket_census *c)
{
    char tokens[CLI_TOKENS_LEN];
    report_line(r, TR(r, "paid for:    %llu bytes"), (unsigned long long)c->paid_bytes);
    if (c->volumes)
        report_line(r, TR(r, "stored:      %llu bytes in %s and %s, for %s tokens a day"), (unsigned long long)c->bytes,
                    TR_COUNTED(r, c->packs, "pack", "packs"), TR_COUNTED(r, c->volumes, "volume", "volumes"), cli_tokens_text(c->rent_per_day, tokens));
    else
        report_line(r, TR(r, "stored:      %llu bytes in %s, for %s tokens a day"), (unsigned long long)c->bytes, TR_COUNTED(r, c->packs, "pack", "packs"),
                    cli_tokens_text(c->rent_per_day, tokens));
}

static void put_volumes(struct dsdn_text *t, const struct census *c)
{
    dsdn_text_member_u64(t, "volumes", c->log.volumes);
    dsdn_text_member_u64(t, "chunks", c->log.chunks);
    dsdn_text_member_u64(t, "paid_bytes", c->log.paid_bytes);
    if (!c->surveyed) return;
    dsdn_text_member_u64(t, "old_versions", c->usage.versions);
    dsdn_text_member_u64(t, "old_version_bytes", c->usage.version_bytes);
    dsdn_text_member_u64(t, "only_locked_bytes", c->usage.locked.bytes);
}

static void print_bucket(const struct report *r, const struct bucket *bucket, const struct space_status *status, const struct census *c)
{
    const struct bucket_settings *b = bucket_settings(bucket);
    char address[BUCKET_ADDRESS_CAP], date[REPORT_DATE_LEN], keep[REPORT_DURATION_LEN], key[65];
    report_line(r, TR(r, "name:        %s"), b->name);
    report_line(r, TR(r, "address:     %s"), client_bucket_address(bucket_id(bucket), address));
    report_line(r, TR(r, "cipher:      %s"), b->enc == DSDN_FILE_PLAIN ? TR(r, "none; anyone can read it") : client_bucket_cipher(b));
    print_layout(r, b);
    report_line(r, TR(r, "history:     %s"), report_duration(r->words, b->keep_ms, keep));
    report_line(r, TR(r, "writer:      %s"), *b->writer.name ? b->writer.name : TR(r, "any machine that has the key"));
    for (uint32_t i = 0; i < b->reader_cnt; i++) {
        dsdn_hex_encode(b->readers[i], 32, key);
        report_line(r, TR(r, "reader:      %s"), key);
    }
    if (status->generation) report_line(r, TR(r, "commit:      %llu, on %s"), (unsigned long long)status->generation, report_date(r->words, status->moved_ms, date));
    print_stored(r, &c->log);
    if (c->surveyed) {
        print_share(r, TR(r, "             %llu bytes for the history, for %s tokens a day"), &c->usage.history);
        print_share(r, TR(r, "             %llu bytes for snapshots, for %s tokens a day"), &c->usage.snapshot);
        print_share(r, TR(r, "             %llu bytes that only locks keep, for %s tokens a day"), &c->usage.locked);
        print_share(r, TR(r, "             %llu bytes that no commit needs, for %s tokens a day"), &c->usage.unused);
        report_line(r, TR(r, "content:     %llu bytes in %s"), (unsigned long long)c->usage.object_bytes, TR_COUNTED(r, c->usage.objects, "file", "files"));
        if (c->usage.versions)
            report_line(r, TR(r, "             %llu bytes in %s"), (unsigned long long)c->usage.version_bytes,
                        TR_COUNTED(r, c->usage.versions, "old version", "old versions"));
    }
    if (c->log.short_cnt)
        report_line(r, TR(r, "incomplete:  %s with too few copies, %llu of them with none"),
                    c->log.volumes ? TR_COUNTED(r, c->log.short_cnt, "pack or volume", "packs or volumes") : TR_COUNTED(r, c->log.short_cnt, "pack", "packs"),
                    (unsigned long long)c->log.empty_cnt);
    if (c->surveyed && c->usage.weak)
        report_line(r, TR(r, "at risk:     %s with too few copies on nodes that respond; `dsdn status` names the nodes"),
                    TR_COUNTED(r, c->usage.weak, "pack", "packs"));
}

/* What an S3 gateway serves without a signature. */
static void report_exposure(const struct report *r, struct client_space *s, struct bucket *bucket, struct dsdn_text *json)
{
    struct s3_rules rules;
    struct dsdn_error why = DSDN_ERROR_INIT;
    int rc;
    CLIENT_SPACE_AWAIT(rc, s, &why, s3_rules_load(bucket, &rules, &why));
    if (rc) {
        report_line(r, TR(r, "public:      not known: %s"), why.message);
        return;
    }
    unsigned ways = s3_rules_exposure(&rules);
    s3_rules_free(&rules);
    if (ways & S3_PUBLIC_LISTING) report_line(r, "%s", TR(r, "public:      an S3 gateway lets anyone list it"));
    if (ways & S3_PUBLIC_OBJECTS) report_line(r, "%s", TR(r, "public:      an S3 gateway lets anyone read objects that have the ACL public-read"));
    if (ways & S3_PUBLIC_POLICY) report_line(r, "%s", TR(r, "public:      an S3 gateway lets anyone read what the bucket policy allows"));
    client_describe_bool(json, "served_publicly", ways != 0);
}

/* report_exposure has said it if the configuration cannot be read. */
static void report_lifecycle(const struct report *r, struct client_space *s, struct bucket *bucket)
{
    struct bucket_entry *entry = NULL;
    struct dsdn_error why = DSDN_ERROR_INIT;
    int rc;
    CLIENT_SPACE_AWAIT(rc, s, &why, bucket_get(bucket, bucket_key_of("\377c" LIFECYCLE_SETTING), &entry, &why));
    if (!rc) report_line(r, "%s", TR(r, "lifecycle:   it has rules that delete data; an S3 client shows them"));
    free(entry);
}

int client_bucket_report(struct client_space *s, struct bucket *bucket, const struct writers_backlog *others,
                         FILE *out, struct dsdn_text *json, struct dsdn_error *error)
{
    struct census c = {.surveyed = false};
    struct space_status status;
    struct dsdn_error why = DSDN_ERROR_INIT;
    int rc = client_bucket_verify(s, bucket, &c.usage, &why);
    if (rc == DSDN_E_INTERRUPTED) return client_fail(error, &why);
    if (rc) agent_warn(s->client, TR(s->client, "warning: the copies and the cost of the history are not known: %s"), why.message);
    c.surveyed = !rc;
    space_status(s->space, bucket, &status);
    client_bucket_census(s, bucket_id(bucket), &c.log);
    const struct report r = {.out = out, .words = s->client->words, .json = json};
    print_bucket(&r, bucket, &status, &c);
    client_tier_report_bucket(&r, s, bucket, others);
    print_spool(&r, &status, others);
    client_describe_bucket(json, bucket);
    report_exposure(&r, s, bucket, json);
    report_lifecycle(&r, s, bucket);
    dsdn_text_member_u64(json, "generation", status.generation);
    client_describe_time(json, "committed_ms", status.moved_ms);
    dsdn_text_member_u64(json, "packs", c.log.packs);
    dsdn_text_member_u64(json, "stored_bytes", c.log.bytes);
    dsdn_text_member_u64(json, "packs_short_of_copies", c.log.short_cnt);
    dsdn_text_member_u64(json, "packs_without_copies", c.log.empty_cnt);
    dsdn_text_member_decimal(json, "rent_per_day", c.log.rent_per_day);
    if (c.surveyed) put_usage(json, &c.usage);
    put_volumes(json, &c);
    put_spool(json, &status, others);
    if (c.surveyed) dsdn_text_member_u64(json, "packs_at_risk", c.usage.weak);
    return client_locks_report(s, bucket, out, json, error);
}

static void count_bucket(void *self, struct bucket *bucket)
{
    (void)bucket;
    ++*(uint64_t *)self;
}

static void print_space(const struct report *r, const struct client_space *s, uint64_t buckets, const struct remote_status *money,
                        uint64_t deletion_ms)
{
    char key[65], tokens[CLI_TOKENS_LEN], date[REPORT_DATE_LEN];
    dsdn_hex_encode(s->key.public_key, 32, key);
    report_line(r, TR(r, "space:       %u"), s->options.number);
    report_line(r, TR(r, "key:         %s"), key);
    report_line(r, TR(r, "buckets:     %llu"), (unsigned long long)buckets);
    report_line(r, TR(r, "balance:     %s tokens"), cli_tokens_text(money->balance, tokens));
    report_line(r, TR(r, "paid for:    %llu bytes"), (unsigned long long)money->paid_bytes);
    if (deletion_ms != UINT64_MAX) report_line(r, TR(r, "lasts until: %s"), client_rent_date(s->client, deletion_ms, date));
    if (money->commit_fees)
        report_line(r, TR(r, "fees:        about %s tokens for a small commit; the balance pays for %llu"),
                    cli_tokens_text(money->commit_fees, tokens),
                    (unsigned long long)(money->balance / money->commit_fees));
}

int client_space_report(struct client_space *s, const struct writers_backlog *others, FILE *out,
                        struct dsdn_text *json, struct dsdn_error *error)
{
    const struct report r = {.out = out, .words = s->client->words};
    struct remote_status money;
    struct space_status status;
    uint64_t buckets = 0;
    int rc;
    CLIENT_SPACE_AWAIT(rc, s, error, space_list(s->space, count_bucket, &buckets, error));
    if (rc == DSDN_E_INCOMPLETE && error) agent_warn(s->client, "dsdn: warning: %s", error->message);
    if (rc && rc != DSDN_E_INCOMPLETE) return rc;
    remote_status(s->remote, &money);
    space_status(s->space, NULL, &status);
    const uint64_t deletion_ms = client_rent_outlook(s->client, s->key.public_key).deletion_ms;
    print_space(&r, s, buckets, &money, deletion_ms);
    print_spool(&r, &status, others);
    dsdn_text_member_u64(json, "space", s->options.number);
    dsdn_text_member_hex(json, "key", s->key.public_key, 32);
    dsdn_text_member_u64(json, "buckets", buckets);
    dsdn_text_member_decimal(json, "balance", money.balance);
    dsdn_text_member_u64(json, "paid_bytes", money.paid_bytes);
    client_describe_time(json, "deletion_ms", deletion_ms);
    dsdn_text_member_decimal(json, "commit_fees", money.commit_fees);
    put_spool(json, &status, others);
    return DSDN_OK;
}
