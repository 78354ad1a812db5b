/* daemon_durability.c: what a 200 means with the given --ack, and what the operator is told about it. */
#include "products/storage/s3/daemon_private.h"

#include "log/text/plural.h"
#include "net/service.h"
#include "products/storage/buckets/tails.h"

#define ON_DISK            "synced to this machine's disk, and survives the loss of that disk only after the next commit"
#define ON_NODES           "synced on two nodes, or in the network's log"
#define IN_LOG             "in the network's log, and that nodes store all its copies"
#define EXCEPT_CONDITIONAL "; a conditional write is answered once it is in the log"
#define ALSO_CONDITIONAL   "; this applies to conditional writes too"

static const struct {
    const char *name, *meaning;
} acks[] = {
    [S3_ACK_AUTO] = {"auto", ON_NODES EXCEPT_CONDITIONAL},
    [S3_ACK_SPOOL] = {"spool", ON_DISK ALSO_CONDITIONAL},
    [S3_ACK_LOG] = {"log", IN_LOG},
    [S3_ACK_NODES] = {"nodes", ON_NODES ALSO_CONDITIONAL},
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

void s3_durability_begin(struct s3_daemon *d)
{
    const struct s3_daemon_options *o = d->options;
    d->mirror = (struct mirror_options){.dir = o->mirror, .replay = o->take_over, .opening = extend_start};
    dsdn_line(&d->host.lines, DSDN_INFO, "s3", "a 200 means that the write is %s (--ack %s)", acks[o->ack].meaning,
              acks[o->ack].name);
}

static void watch_mirror(struct s3_daemon *d)
{
    const struct dsdn_lines *lines = &d->host.lines;
    const char *dir = d->options->mirror;
    struct mirror_status m;
    if (!dir || d->mirror_ended) return;
    mirror_status(d->space, &m);
    if (m.replayed && !d->told_replay)
        dsdn_line(lines, DSDN_INFO, "s3", "replayed %s from the mirror %s", COUNTED(m.replayed, "write", "writes"), dir);
    d->told_replay = true;
    d->mirror_ended = !m.is_needed;
    if (m.trouble.code)
        dsdn_line(lines, DSDN_WARN, "s3", "%s", m.trouble.message);
    else if (!m.is_needed)
        dsdn_line(lines, DSDN_INFO, "s3", "the mirror %s has nothing more to recover, and gets no new writes; leave out --mirror", dir);
}

void s3_durability_watch(struct s3_daemon *d)
{
    const struct dsdn_lines *lines = &d->host.lines;
    struct tails_status t;
    watch_mirror(d);
    tails_status(d->space, &t);
    if (t.recovered > d->told_recovered)
        dsdn_line(lines, DSDN_INFO, "s3", "recovered %s from the nodes", COUNTED(t.recovered - d->told_recovered, "write", "writes"));
    d->told_recovered = t.recovered;
    if (t.stalled && t.trouble.code)
        dsdn_trouble_on(lines, &d->stalled, "s3", t.trouble.message, "until two nodes take writes, those wait for the log");
    else if (!t.stalled)
        dsdn_trouble_off(lines, &d->stalled, "s3");
}
