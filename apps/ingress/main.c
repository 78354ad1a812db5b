/* main.c: dsdn-ingress: its options. */
#include "services/gateway/options.h"

#include "adapters/celestia/reader.h"

#include <stddef.h>

static bool read_trusted_header(void *options, const char *text)
{
    struct options *o = options;
    return dsdn_reader_read_pin(text, &o->pin_height, o->pin_hash);
}

#define AT(field) offsetof(struct options, field)

static const struct cli_option rows[] = {
    {"genesis", 'g', CLI_TEXT, "FILE", AT(genesis), 0, 0, CLI_ALL, "DSDN_GENESIS", "FILE",
     "the network's genesis file", NULL},
    {"da", 0, CLI_TEXT, "URL", AT(da), 0, 0, CLI_ALL, "DSDN_DA", NULL, "a node of the primary DA layer",
     NULL},
    CLI_CA_FILE(CLI_ALL),
    {"token-file", 0, CLI_TEXT, "FILE", AT(token_file), 0, 0, CLI_ALL, "DSDN_TOKEN_FILE", "FILE",
     "its token; else from DA_AUTH_TOKEN", NULL},
    {"fallback", 0, CLI_TEXT, "LAYERS", AT(fallback), 0, 0, CLI_ALL, "DSDN_FALLBACK", NULL,
     "read from here while the primary is away: quorum:HOST:PORT,... emergency:URL (what the coordinator reports)", NULL},
    {"data", 'd', CLI_TEXT, "DIR", AT(data), 0, 0, CLI_ALL, "DSDN_INGRESS_DATA", "DIR",
     "where the log is kept; it can be read again (./ingress)", NULL},
    {"listen", 'l', CLI_TEXT, "HOST:PORT", AT(listen), 0, 0, CLI_ALL, "DSDN_INGRESS_LISTEN", NULL,
     "where browsers ask (127.0.0.1:45850)", NULL},
    {"coordinator", 0, CLI_TEXT, "URLS", AT(coordinator), 0, 0, CLI_ALL, "DSDN_COORDINATOR_URL", NULL,
     "coordinators for claims posted to /claims, separated by commas (none are taken)", NULL},
    {"zone", 'z', CLI_TEXT, "NAME", AT(zone), 0, 0, CLI_ALL, "DSDN_INGRESS_ZONE", NULL,
     "where this gateway stands: nodes in zones whose names begin alike are asked first", NULL},
    {"rate", 0, CLI_NUMBER, "N", AT(rate), 0, UINT32_MAX, CLI_ALL, "DSDN_INGRESS_RATE", NULL,
     "requests for files, about money, and posts, all together, that one address may make in a minute; 0: any number (100)", NULL},
    {"proxy", 0, CLI_FLAG, NULL, AT(proxy), 0, 0, CLI_ALL, "DSDN_INGRESS_PROXY", NULL,
     "a proxy stands in front: the address is the last one in X-Forwarded-For", NULL},
    {"memory", 0, CLI_NUMBER, "MIB", AT(memory_mib), 8, 1 << 20, CLI_ALL, NULL, NULL,
     "for files that are being read (512)", NULL},
    {"denied", 0, CLI_TEXT, "FILE", AT(denied), 0, 0, CLI_ALL, "DSDN_INGRESS_DENIED", "FILE",
     "files that are not served: a name in each line, behind it perhaps the word law", NULL},
    {"poll", 0, CLI_NUMBER, "MS", AT(poll_ms), 10, 600000, CLI_ALL, NULL, NULL,
     "between questions for a new head (1000)", NULL},
    {"trusted-header", 0, CLI_READ, "HEIGHT:HASH", 0, 0, 0, CLI_ALL, NULL, NULL,
     "a header of the last seven days from somebody you trust", read_trusted_header},
    {"trusted-state", 0, CLI_TEXT, "ROOT:FILE", AT(trusted), 0, 0, CLI_ALL, NULL, NULL,
     "a checkpoint to begin behind, and the root that it must have", NULL},
    {"log-format", 0, CLI_TEXT, "text|json", AT(log_format), 0, 0, CLI_ALL, NULL, "text json",
     "how lines on standard error look (text)", NULL},
    {"verbose", 'v', CLI_FLAG, NULL, AT(verbose), 0, 0, CLI_ALL, NULL, NULL, "a line for each batch", NULL},
    {"quiet", 'q', CLI_FLAG, NULL, AT(quiet), 0, 0, CLI_ALL, NULL, NULL, "errors only", NULL},
    {.name = NULL}};

int main(int argc, char **argv)
{
    static const struct cli_command commands[] = {
        {"", 1, 0, 0, "--genesis FILE --da URL [--listen HOST:PORT] [--zone NAME] [options]",
         "Follows the log of a network and serves its public files at /object/HASH. No coordinator is "
         "asked.\n"
         "Prints one line of JSON when it listens.",
         command_run},
        {.name = NULL}};
    static const struct cli cli = {
        .program = "dsdn-ingress",
        .version = DSDN_VERSION,
        .about = "A gateway to a DSDN network: any browser, curl and wget read its public files.",
        .after = "Exit: 0 success, 1 usage, 2 unavailable or I/O, 3 a signature or proof is wrong, 4 damaged "
                 "bytes.",
        .commands = commands,
        .options = rows};
    static struct options o = {.data = "ingress",
                               .listen = "127.0.0.1:45850",
                               .log_format = "text",
                               .rate = 100,
                               .memory_mib = 512,
                               .poll_ms = 1000};
    return cli_main(&cli, argc, argv, &o);
}
