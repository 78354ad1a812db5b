/* daemon_durability.c: what a 200 means with the given --ack and --mirror, and what the operator is told. */
#include "services/s3/daemon_private.h"

#include "log/text/plural.h"
#include "net/service.h"
#include "views/tiers/level.h"

#define ON_DISK            "synced to this machine's disk, and survives the loss of that disk only after the next commit"
#define MIRRORED           "synced to this machine's disk and to the mirror, or in the log while the mirror fails"
#define IN_LOG             "in the network's log, and that nodes store all its copies"
#define EXCEPT_CONDITIONAL "; a conditional write is answered once it is in the log"
#define ALSO_CONDITIONAL   "; this applies to conditional writes too"

static const struct {
    const char *name, *meaning;
} acks[] = {
    [S3_ACK_AUTO] = {"auto", ON_DISK EXCEPT_CONDITIONAL},
    [S3_ACK_SPOOL] = {"spool", ON_DISK ALSO_CONDITIONAL},
    [S3_ACK_LOG] = {"log", IN_LOG},
    [S3_ACK_MIRROR] = {"mirror", MIRRORED ALSO_CONDITIONAL},
    [S3_ACK_SEALED] = {"sealed", IN_LOG "; the log also holds its lock, if that is in COMPLIANCE mode"},
};

const char *s3_ack_name(enum s3_ack ack)
{
    return (size_t)ack < sizeof acks / sizeof *acks ? acks[ack].name : NULL;
}

/* A replay copies up to a whole spool. */
static void extend_start(void *unused)
{
    (void)unused;
    dsdn_service_tell("STATUS=reading the mirror\nEXTEND_TIMEOUT_USEC=90000000");
}

int s3_durability_begin(struct s3_daemon *d, struct dsdn_error *error)
{
    const struct s3_daemon_options *o = d->options;
    bool is_auto = o->ack == S3_ACK_AUTO;
    if (o->ack == S3_ACK_MIRROR && !o->mirror)
        return dsdn_fail(error, DSDN_E_USAGE, "--ack mirror needs --mirror DIR");
    if (o->ack == S3_ACK_SPOOL && o->mirror)
        return dsdn_fail(error, DSDN_E_USAGE,
                         "--ack spool would answer before the mirror has a write; use --ack mirror");
    d->mirror = (struct mirror_options){.dir = o->mirror,
                                        .io = &dsdn_io_system,
                                        .replay = o->take_over,
                                        .wake = loop_wake,
                                        .opening = extend_start,
                                        .self = &d->host.loop};
    dsdn_line(&d->host.lines, DSDN_INFO, "s3", "a 200 means that the write is %s (--ack %s)%s",
              is_auto && o->mirror ? MIRRORED EXCEPT_CONDITIONAL : acks[o->ack].meaning, acks[o->ack].name,
              is_auto && !o->mirror ? "; with --mirror DIR or --ack log, every write survives the disk" : "");
    char terms[TIER_TERMS_LEN];
    if (o->defaults.features.tier)
        dsdn_line(&d->host.lines, DSDN_INFO, "s3", "new buckets get the tier %s; their writes wait for the log where the RPO requires it",
                  tier_terms_text(NULL, o->defaults.features.tier, terms));
    return DSDN_OK;
}

void s3_durability_report(struct s3_daemon *d)
{
    const struct dsdn_lines *lines = &d->host.lines;
    const char *dir = d->options->mirror;
    struct mirror_status m;
    mirror_status(d->space, &m);
    if (m.trouble.code)
        dsdn_line(lines, DSDN_WARN, "s3", "%s; writes wait for the log until it works", m.trouble.message);
    if (m.weakness) dsdn_line(lines, DSDN_WARN, "s3", "the mirror %s %s", dir, m.weakness);
    if (m.replayed)
        dsdn_line(lines, DSDN_INFO, "s3", "replayed %s from the mirror %s",
                  COUNTED(m.replayed, "write", "writes"), dir);
    if (m.was_empty && d->options->take_over)
        dsdn_line(
            lines, DSDN_WARN, "s3",
            "the mirror %s was empty, so nothing was replayed; if the previous gateway had one, check the path and the mount",
            dir);
}
