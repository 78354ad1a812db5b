/* main.c: dsdn-s3: its options. */
#include "apps/cli/daemon.h"
#include "log/text/duration.h"
#include "roles/dsdn.h"
#include "roles/duties/tier.h"
#include "products/storage/remote/read_payer.h"
#include "products/storage/remote/s3_directory.h"
#include "products/storage/s3/daemon.h"
#include "products/storage/buckets/lifecycle.h"
#include "products/storage/files/format/format.h"

#include <stdlib.h>
#include <unistd.h>

enum { PATH_CAP = 4096 };

static bool read_ack(void *options, const char *text)
{
    struct s3_daemon_options *o = options;
    const char *name;
    for (o->ack = S3_ACK_AUTO; (name = s3_ack_name(o->ack)); o->ack++)
        if (!strcmp(text, name)) return true;
    return false;
}

static bool read_erasure(void *options, const char *text)
{
    return !bucket_erasure_parse(text, &((struct s3_daemon_options *)options)->defaults.features.erasure, NULL);
}

static bool read_tier(void *options, const char *text)
{
    return !tier_parse(text, &((struct s3_daemon_options *)options)->defaults.features.tier, NULL);
}

static bool read_volume_size(void *options, const char *text)
{
    return !bucket_volume_size_parse(text, &((struct s3_daemon_options *)options)->defaults.features.volume_size, NULL);
}

static bool read_lock_max(void *options, const char *text)
{
    uint64_t *ms = &((struct s3_daemon_options *)options)->lock_max_ms;
    if (!strchr(text, 'y')) return cli_duration(text, ms) && *ms;
    if (!text_duration(text, strlen(text), ms)) return false;
    uint64_t days = *ms / LIFECYCLE_DAY_MS + (*ms % LIFECYCLE_DAY_MS != 0); /* with whole leap days */
    *ms = days * LIFECYCLE_DAY_MS;
    return days && days / BUCKET_YEAR_DAYS <= BUCKET_LOCK_YEARS_MAX;
}

static bool read_cipher(void *options, const char *text)
{
    struct s3_daemon_options *o = options;
    o->defaults.enc = !strcmp(text, "aes-256-gcm") || !strcmp(text, "aes") ? DSDN_FILE_AES : DSDN_FILE_XCHACHA;
    return o->defaults.enc == DSDN_FILE_AES || !strcmp(text, "xchacha20-poly1305") || !strcmp(text, "xchacha");
}

static bool read_keep(void *options, const char *text)
{
    return cli_duration(text, &((struct s3_daemon_options *)options)->defaults.keep_ms);
}

static bool read_day(void *options, const char *text)
{
    uint64_t *ms = &((struct s3_daemon_options *)options)->lifecycle_day_ms;
    return cli_duration(text, ms) && *ms && *ms < LIFECYCLE_DAY_MS;
}

static bool read_budget(void *options, const char *text)
{
    return read_budget_parse(text, &((struct s3_daemon_options *)options)->read_budget);
}

#define AT(field) offsetof(struct s3_daemon_options, field)
static const struct cli_option rows[] = {
    {"data", 'd', CLI_TEXT, "DIR", AT(host.data), 0, 0, CLI_ALL, "DSDN_S3_DATA", "DIR",
     "the directory that `dsdn s3` has prepared (s3 in DSDN_HOME, or ~/.dsdn/s3)", NULL},
    {"listen", 'l', CLI_TEXT, "HOST:PORT", AT(listen), 0, 0, CLI_ALL, "DSDN_S3_LISTEN", NULL,
     "address to serve S3 on; any but loopback needs TLS or --proxy (" S3_DEFAULT_LISTEN ")", NULL},
    DAEMON_HTTPS_OPTIONS(CLI_ALL),
    {"proxy", 0, CLI_FLAG, NULL, AT(proxy), 0, 0, CLI_ALL, "DSDN_S3_PROXY", NULL,
     "behind a reverse proxy that provides TLS and appends to X-Forwarded-For", NULL},
    {"domain", 0, CLI_TEXT, "NAMES", AT(domains), 0, 0, CLI_ALL, "DSDN_S3_DOMAIN", NULL,
     "also serve each bucket at BUCKET.NAME; several names are separated by commas", NULL},
    {"tolerate", 0, CLI_TEXT, "NAMES", AT(tolerated), 0, 0, CLI_ALL, "DSDN_S3_TOLERATE", NULL,
     "ignore these headers and XML elements where they cannot be obeyed, instead of refusing the request; separated by commas\n"
     "A name that ends in * is a prefix.", NULL},
    {"registry", 0, CLI_TEXT, "HOST:PORT", AT(registry), 0, 0, CLI_ALL, "DSDN_S3_REGISTRY", NULL,
     "also serve an OCI registry on this address; any but loopback needs TLS or --proxy\n"
     "The registry uses the same certificate. Clients log in with the ID and the secret of an access key, "
     "whose scope applies to repository names. The first line of output has the URL as `registry`.", NULL},
    {"registry-bucket", 0, CLI_TEXT, "NAME", AT(registry_bucket), 0, 0, CLI_ALL, "DSDN_S3_REGISTRY_BUCKET", NULL,
     "the bucket that holds the registry's images (registry)\n"
     "The first push creates it.", NULL},
    {"admin-from", 0, CLI_TEXT, "NETWORKS", AT(host.admin_from), 0, 0, CLI_ALL, "DSDN_ADMIN_FROM", NULL,
     "who may read /metrics besides this host: ADDRESS[/BITS],... or any\n"
     "The same hosts may read the reason in /ready. On this host, only Prometheus, root and the gateway's user may, and not "
     "through a proxy, unless the list has 127.0.0.1.", NULL},
    {"ack", 0, CLI_READ, "auto|spool|nodes|log|sealed", 0, 0, 0, CLI_ALL, "DSDN_S3_ACK", "auto spool nodes log sealed",
     "answer a write once it is on this disk (spool), on two nodes, in the log, or there with its lock (sealed); auto: nodes, "
     "and log for conditional writes (auto)\n"
     "With `nodes`, a write is answered once two nodes have synced it, or else once it is in the log. With "
     "`log`, it must be in the log, and nodes must store all its copies. With `sealed`, the log must also "
     "hold its lock in COMPLIANCE mode, which costs a deposit for each commit. With `spool`, it is only "
     "synced to this machine's disk, and is lost with that disk until the next commit.\n"
     "The default, `auto`, means `log` for conditional writes and `nodes` for others. The parts of an upload "
     "stay on this disk until the request that completes it.", read_ack},
    {"mirror", 0, CLI_TEXT, "DIR", AT(mirror), 0, 0, CLI_ALL, "DSDN_S3_MIRROR", "DIR",
     "with --take-over: recover the writes that a gateway of release 0.5.0 or earlier has left in this mirror\n"
     "No new write goes there. Once the log has those writes, the mirror's journal is renamed, and the "
     "directory can be deleted.", NULL},
    {"spool", 0, CLI_NUMBER, "MIB", AT(spool_mib), 64, 1 << 30, CLI_ALL, "DSDN_S3_SPOOL", NULL,
     "disk space for writes that are not settled in the log (up to 12288)\n"
     "The default is 12288, or three quarters of the free space if that is less. A volume takes at most a "
     "third of the spool, and smaller volumes cost more fees.\n"
     "After a rollback, the gateway publishes the writes in the spool again. When the spool is full, the "
     "gateway drops the oldest data that nodes store, but only while Celestia is available and has every "
     "batch. Otherwise writers wait and then get 503 SlowDown. Under the same condition, it drops data at "
     "half of this size while packs are compacted, and when unsettled writes take 48 MiB of memory. So a "
     "rollback loses a write only if the write was dropped and a batch on Celestia is undone.", NULL},
    {"cache", 0, CLI_NUMBER, "MIB", AT(cache_mib), 1, 1 << 30, CLI_ALL, "DSDN_S3_CACHE", NULL,
     "disk space for data read from nodes (1024)\n"
     "An object of more than 2 MiB is cached only when the running gateway fetches it for the second time, "
     "so that a restore does not evict what is in use.", NULL},
    {"commit-every", 0, CLI_NUMBER, "SECONDS", AT(commit_every_s), 1, 86400, CLI_ALL, "DSDN_S3_COMMIT_EVERY", NULL,
     "usual time between two commits of a bucket; each costs fees (60)\n"
     "While data arrives fast enough to fill a volume, a commit waits for that: up to ten times as long, "
     "but not beyond ten minutes.", NULL},
    {"flush-timeout", 0, CLI_NUMBER, "SECONDS", AT(flush_timeout_s), 0, 86400, CLI_ALL, "DSDN_S3_FLUSH_TIMEOUT", NULL,
     "how long to keep committing after SIGTERM (60)\n"
     "SIGINT and SIGHUP have the same effect. A second signal stops the gateway at once.", NULL},
    {"copies", 0, CLI_SMALL, "N", AT(copies), 1, 16, CLI_ALL, "DSDN_S3_COPIES", NULL, "new buckets: number of nodes that store the data (3)", NULL},
    {"erasure", 0, CLI_READ, "K+M", 0, 0, 0, CLI_ALL, "DSDN_S3_ERASURE", NULL,
     "new buckets: store volumes as K data and M parity pieces, such as 8+8, instead of as copies\n"
     "The bucket's other data is stored in M + 1 copies. No bucket is created while the network has fewer "
     "than K + M + 2 operators.", read_erasure},
    {"tier", 0, CLI_READ, "gold|silver|bronze", 0, 0, 0, CLI_ALL, "DSDN_S3_TIER", "gold silver bronze",
     "new buckets: the service tier, which sets the copies\n"
     "Gold, silver and bronze have 4, 3 and 2 copies.", read_tier},
    {"volume-size", 0, CLI_READ, "SIZE", 0, 0, 0, CLI_ALL, "DSDN_S3_VOLUME_SIZE", NULL,
     "new buckets: size of a full volume, from 64MiB to 4GiB, or K times that with --erasure (4GiB)\n"
     "Smaller volumes cost more fees, and make a purge cheaper.", read_volume_size},
    {"lock-max", 0, CLI_READ, "TIME", 0, 0, 0, CLI_ALL, "DSDN_S3_LOCK_MAX", NULL,
     "the longest lock in COMPLIANCE mode that clients may set, such as 90d, up to 10y; its rent is paid at once (1y)\n"
     "Nobody can shorten such a lock.", read_lock_max},
    {"cipher", 0, CLI_READ, "NAME", 0, 0, 0, CLI_ALL, "DSDN_S3_CIPHER", "aes-256-gcm xchacha20-poly1305",
     "the cipher of new buckets: aes-256-gcm (the default) or xchacha20-poly1305\n"
     "The second is faster on processors without AES instructions. The names `aes` and `xchacha` also work.", read_cipher},
    {"keep", 0, CLI_READ, "TIME", 0, 0, 0, CLI_ALL, "DSDN_S3_KEEP", NULL,
     "new buckets: how long earlier states are kept, such as 0, 30m or 7d (30d; 24h on a development network)", read_keep},
    {"lifecycle-day", 0, CLI_READ, "TIME", 0, 0, 0, CLI_ALL, "DSDN_S3_LIFECYCLE_DAY", NULL,
     "to try lifecycle rules on a development network: the length of their day, such as 10s\n"
     "It applies to all buckets, and is refused except on a development network.", read_day},
    {"take-over", 0, CLI_FLAG, NULL, AT(take_over), 0, 0, CLI_ALL, NULL, NULL,
     "become the writer of the buckets that another gateway writes to, which then only reads\n"
     "The gateway first fences the other one on its nodes, and reads from them the writes that were confirmed "
     "and not committed. It exits if too few of those nodes answer. This is safe to repeat.", NULL},
    {"accept-loss", 0, CLI_FLAG, NULL, AT(accept_loss), 0, 0, CLI_ALL, NULL, NULL,
     "with --take-over: go on even if too few nodes answer, and give up the confirmed writes that only they have", NULL},
    {"oidc", 0, CLI_TEXT, "ISSUER", AT(oidc), 0, 0, CLI_ALL, "DSDN_S3_OIDC", NULL,
     "give temporary credentials for tokens of the OpenID Connect issuer at this URL\n"
     "The gateway then answers AssumeRoleWithWebIdentity. The URL must be HTTPS, or HTTP on loopback.", NULL},
    {"oidc-roles", 0, CLI_TEXT, "FILE", AT(oidc_roles), 0, 0, CLI_ALL, "DSDN_S3_OIDC_ROLES", "FILE",
     "which users of the issuer may do what (roles.json in --data)\n"
     "The file is reloaded when it changes. It holds a JSON array of roles such as this one:\n"
     "`{\"name\": \"staff\", \"audience\": \"CLIENT-ID\", \"claims\": {\"groups\": \"staff\"}, \"buckets\": "
     "[\"home\"], \"prefix\": \"${sub}/\", \"write\": true}`", NULL},
    {"read-budget", 0, CLI_READ, "TOKENS", 0, 0, 0, CLI_ALL, "DSDN_S3_READ_BUDGET", NULL,
     "the most to pay nodes for reads in a month; beyond it they are slow (250)\n"
     "The month is a calendar month. Beyond the budget, or with 0, reads continue at the nodes' free rate.", read_budget},
    {"public-limit", 0, CLI_NUMBER, "GIB", AT(public_gib), 0, 1 << 30, CLI_ALL, "DSDN_S3_PUBLIC_LIMIT", NULL,
     "the most that requests without a signature may read in a day; 0 refuses them all (100)\n"
     "Beyond the limit they get 503. The value 0 overrides all ACLs and policies.", NULL},
    {"gas-price", 0, CLI_NUMBER, "UNITS", AT(gas_price), 1, 1000000000, CLI_ALL, "DSDN_S3_GAS_PRICE", NULL,
     "base units to offer per gas (default: the network's minimum)", NULL},
    {"join", 0, CLI_TEXT, "TICKET|NAME|HOST", AT(host.peering.join), 0, 0, CLI_ALL, "DSDN_JOIN", NULL,
     "follow the log through a peer network, with outgoing connections only\n"
     "The word `lan` joins the one network that answers on the local network.", NULL},
    {"da", 0, CLI_TEXT, "URL", AT(host.da), 0, 0, CLI_ALL, "DSDN_DA", NULL, "URL of a Celestia node", NULL},
    {"public-da", 0, CLI_TEXT, "URL", AT(public_da), 0, 0, CLI_ALL, "DSDN_PUBLIC_DA", NULL,
     "a Celestia endpoint that is never sent a token; used when there is no --da", NULL},
    {"token-file", 0, CLI_TEXT, "FILE", AT(host.token_file), 0, 0, CLI_ALL, "DSDN_TOKEN_FILE", "FILE",
     "file with the Celestia node's token (default: token in --data, or DA_AUTH_TOKEN)", NULL},
    {"coordinator", 0, CLI_TEXT, "URLS", AT(host.coordinator), 0, 0, CLI_ALL, "DSDN_COORDINATOR_URL", NULL,
     "coordinators to submit to, separated by commas", NULL},
    {"fallback", 0, CLI_TEXT, "LAYERS", AT(host.fallback), 0, 0, CLI_ALL, "DSDN_FALLBACK", NULL,
     "layers to read while Celestia is unavailable: quorum:HOST:PORT,... emergency:URL (default: ask the coordinator)", NULL},
    {"poll", 0, CLI_NUMBER, "MS", AT(host.poll_ms), 10, 600000, CLI_ALL, NULL, NULL, "interval between requests for a new block (1000)", NULL},
    {"trusted-header", 0, CLI_READ, "HEIGHT:HASH", 0, 0, 0, CLI_ALL, "DSDN_TRUSTED_HEADER", NULL,
     "a Celestia header of the last seven days, from a source that you trust", daemon_read_trusted_header},
    {"full", 0, CLI_FLAG, NULL, AT(host.full), 0, 0, CLI_ALL, "DSDN_FULL", NULL,
     "verify the log instead of trusting the validators\n"
     "Without this option, a program that has joined a peer network and has no --da fetches only the rows "
     "that it needs, and trusts the validators' signatures on their root. With it, the program keeps the "
     "whole state.", NULL},
    {"trusted-state", 0, CLI_TEXT, "ROOT:FILE", AT(host.trusted), 0, 0, CLI_ALL, NULL, NULL,
     "start from this checkpoint, which must have this state root", NULL},
    DAEMON_HISTORY_FROM(CLI_ALL),
    CLI_CA_FILE(CLI_ALL),
    CLI_ENV_FILE(CLI_ALL),
    DAEMON_KEEP_LOG(CLI_ALL),
    DAEMON_STATE_DIR(CLI_ALL),
    DAEMON_LOG_OPTIONS(CLI_ALL),
    {.name = NULL}};

static const char *data_file(const struct s3_daemon_options *o, const char *name, char path[PATH_CAP])
{
    return snprintf(path, PATH_CAP, "%s/%s", o->host.data, name) < PATH_CAP ? path : NULL;
}

static const char *settings(const void *options)
{
    static char path[PATH_CAP];
    return data_file(options, S3_FILE_SETTINGS, path);
}

static int apply_tier(struct s3_daemon_options *o, struct dsdn_error *error)
{
    enum { USUAL_COPIES = 3 };
    uint8_t tier = o->defaults.features.tier;
    if (!o->copies) o->copies = tier ? tier_copies(tier) : USUAL_COPIES;
    if (tier && !tier_terms[tier].rpo_ms && o->ack == S3_ACK_SPOOL)
        return dsdn_fail(error, DSDN_E_USAGE, "the tier %s may lose no confirmed write; leave out --ack spool", tier_terms[tier].name);
    return tier_check_redundancy(tier, o->copies, o->defaults.features.erasure.parity, error);
}

static int command_run(void *options, const struct cli_arguments *arguments, struct dsdn_error *error)
{
    char path[PATH_CAP];
    const struct s3_daemon_options *o = options;
    const char *fault = o->accept_loss && !o->take_over ? "--accept-loss needs --take-over" : bucket_features_fault(&o->defaults.features);
    (void)arguments;
    if (fault) return dsdn_fail(error, DSDN_E_USAGE, "%s", fault);
    if (apply_tier(options, error)) return DSDN_E_USAGE;
    if (!cli_ca_file() && data_file(options, S3_FILE_CA, path) && access(path, F_OK) == 0 && !cli_read_ca_file(options, path))
        return dsdn_fail(error, DSDN_E_USAGE, "%.300s cannot be read", path);
    return s3_daemon_run(options, error);
}

static const char *usual_directory(void)
{
    static char path[PATH_CAP];
    const char *home = getenv("DSDN_HOME"), *user = getenv("HOME");
    if (home && *home)
        (void)snprintf(path, sizeof path, "%s/s3", home);
    else
        (void)snprintf(path, sizeof path, "%s/.dsdn/s3", user ? user : ".");
    return path;
}

static const struct cli_summary overview[] = {
    {"Essential options", NULL},
    {"--data DIR", "The data directory, which `dsdn s3 key add NAME` prepares"},
    {"--listen HOST:PORT", "Address of the S3 endpoint"},
    {"--take-over", "Replace another gateway, and recover its last writes"},
    {"--ack LEVEL", "Acknowledge a write at this level: auto, spool, nodes, log or sealed"},
    {"--tls-cert FILE", "Serve HTTPS with this certificate chain and --tls-key"},
    {NULL, NULL}};

int main(int argc, char **argv)
{
    static const struct cli_command commands[] = {
        {"", 1, 0, 0, "[--data DIR] [--listen HOST:PORT] [--ack LEVEL] [options]",
         "Serves the buckets of one space to S3 clients.  `dsdn s3 key add NAME` prepares its data directory, which has the network's\n"
         "settings.  Prints one line of JSON once it is listening.",
         .run = command_run},
        {.name = NULL}};
    static const struct cli cli = {.program = "dsdn-s3",
                                   .version = DSDN_VERSION,
                                   .catalogue = &dsdn_catalogue,
                                   .usage = "[--data DIR] [--listen HOST:PORT] [options]",
                                   .overview = overview,
                                   .about = "An S3 gateway to a DSDN network.  It encrypts objects before they leave this machine.",
                                   .after = DAEMON_EXIT_CODES "\nIt is also 6 if the gateway was stopped while some writes were only in the spool.",
                                   .commands = commands,
                                   .options = rows,
                                   .settings = settings};
    static struct s3_daemon_options o = {.host = DAEMON_DEFAULTS(NULL),
                                         .listen = S3_DEFAULT_LISTEN,
                                         .defaults = {.enc = DSDN_FILE_AES, .keep_ms = BUCKET_KEEP_DEFAULT},
                                         .cache_mib = 1024,
                                         .public_gib = 100,
                                         .flush_timeout_s = 60};
    o.host.data = usual_directory();
    return cli_main(&cli, argc, argv, &o);
}
