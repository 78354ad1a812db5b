/* link: --wrap=dsdn_devnet_server_new --wrap=time
   --wrap=dsdn_devnet_server_port --wrap=dsdn_devnet_server_run --wrap=dsdn_devnet_server_wake
   --wrap=dsdn_devnet_server_free */
/* The command line of dsdn-devnet (docs/man/dsdn-devnet.1). */
#include "tests/support/command_lines.h"

#include "adapters/devnet/server.h"
#include "apps/devnet/options.h"

#define OPTIONS struct options

static struct dsdn_devnet_server_options served;

/* Nothing listens.  Without SIGNAL, the status is 5 once the node is ready. */
INSTEAD(int, dsdn_devnet_server_new,
        (struct dsdn_devnet_node * node, const struct dsdn_devnet_server_options *o,
         struct dsdn_devnet_server **server, ERROR))
{
    const struct dsdn_devnet_config *c = &node->chain->config;
    struct stat st;
    TRACE("%s:%u every=%d submit=%d step=%d", o->host, o->port, (int)o->block_every_ms,
          node->produce_on_submit, (int)c->step_ms);
    if (o->has_two_phases) TRACE("%s", "two phases");
    TRACE("chain=%s seed=%s validators=%d rotate=%d replace=%d", c->chain_id, c->seed, (int)c->validator_cnt,
          (int)c->rotate_every, (int)c->replace_at);
    TRACE("square=%d keep=%d balance=%" PRIu64 " open=%d bridge=%d", (int)c->square_max, (int)c->keep_heights,
          c->balance, node->skip_auth, node->bridge);
    TRACE("head=%d time=%lld", (int)node->chain->head, (long long)c->genesis_time.seconds);
    if (!stat("t.admin", &st)) TRACE("mode=%o", st.st_mode & 0777);
    TRACE("faults=%u", node->faults.cnt);
    served = *o;
    *server = (struct dsdn_devnet_server *)node;
    (void)signal(SIGPIPE, SIG_DFL);
    if (scripted("NOHUP")) (void)signal(SIGHUP, SIG_IGN);
    return scripted("SIGNAL") ? DSDN_OK : dsdn_fail(why, DSDN_E_INTERRUPTED, "ready");
}

INSTEAD(uint16_t, dsdn_devnet_server_port, (const struct dsdn_devnet_server *server))
{
    (void)server;
    return 77;
}

static volatile sig_atomic_t wakes;

INSTEAD(void, dsdn_devnet_server_wake, (struct dsdn_devnet_server * server))
{
    (void)server;
    wakes++;
}

INSTEAD(int, dsdn_devnet_server_run, (struct dsdn_devnet_server * server, ERROR))
{
    (void)server;
    (void)raise((int)scripted("SIGNAL"));
    TRACE("stop=%d", (int)*served.stop);
    return scripted_result(why);
}

INSTEAD(void, dsdn_devnet_server_free, (struct dsdn_devnet_server * server))
{
    (void)raise(SIGTERM); /* too late to wake the server */
    TRACE("freed=%d wakes=%d", server != NULL, (int)wakes);
}

INSTEAD(time_t, time, (time_t * out))
{
    return out ? *out = 1000086400 : 1000086400;
}

static const struct field fields[] = {
    PARSED("listen"),
    PLAIN("home", home),
    PARSED("blocks"),
    RANGE("first-blocks", first_blocks, 0, 1000000),
    RANGE("keep", keep_heights, 0, INT64_MAX),
    PARSED("keep-for"),
    PARSED("age"),
    RANGE("foreign-blobs", foreign_k, 0, UINT32_MAX - 1),
    PLAIN("chain-id", chain_id),
    PLAIN("seed", seed),
    PARSED("genesis-time"),
    RANGE("time-step", step_ms, 0, 86400000),
    RANGE("validators", validator_cnt, 0, UINT32_MAX - 1),
    RANGE("rotate-every", rotate_every, 0, UINT32_MAX - 1),
    RANGE("replace-at", replace_at, 0, INT64_MAX),
    RANGE("square-max", square_max, 0, UINT32_MAX),
    RANGE("balance", balance, 0, INT64_MAX),
    PLAIN("token-file", token_file),
    PLAIN("skip-auth", skip_auth),
    PLAIN("bridge", bridge),
    PARSED("fault"),
};

#define TIMES_4(text) text text text text
#define FAULTS_32     TIMES_4(TIMES_4(" --fault kind=drop --fault kind=drop"))

static const struct command_line lines[] = {
    {"", 5,
     "127.0.0.1:26658 every=1000 submit=0 step=0|chain=devnet-1 seed=devnet validators=4 rotate=0 "
     "replace=0|square=256 keep=0 balance=1000000000000 open=0 bridge=0|head=0 time=1000086400"},
    {"--blocks demand --skip-auth --token-file t", 5,
     "every=0 submit=0 step=2600|open=1 bridge=0|time=1000000000|mode=600"},
    {"--blocks submit --bridge --square-max 8 --keep 9 --balance 7", 5,
     "every=0 submit=1|square=8 keep=9 balance=7 open=0 bridge=1"},
    {"--blocks every=3600000 --listen h{63}:65535", 5, "h{63}:65535 every=3600000"},
    {"--home h --chain-id c --seed s --validators 2 --rotate-every 5 --replace-at 6 --time-step 7 "
     "--first-blocks 2 --genesis-time 2000-02-29T00:00:01Z",
     5, "head=2 time=951782401"},
    {"--home h --first-blocks 2", 5,
     "step=7|chain=c seed=s validators=2 rotate=5 replace=6|head=2 time=951782401"},
    {"--age 1d --first-blocks 2 --home a --foreign-blobs 4", 5, "step=2600|head=2 time=1000000000"},
    {"--age 9d --first-blocks 1 --home a", 5, "step=2600|head=2 time=1000000000"},
    {"--home a --foreign-blobs 8", 1, "different options: aged foreign=4 "},
    {"--age 1d --genesis-time 2000-02-29T00:00:01Z", 1, "not both"},
    {"--age 1d --time-step 0", 1, "needs a time step"},
    {"--age 0", 1, "--age"},
    {"--keep-for 7", 1, "--keep-for"},
    {"--foreign-blobs 12", 1, "power of two from 4 to 64"},
    {"--blocks every=3600001", 1, "--blocks"},
    {"--blocks celestia=2600", 5, "every=2600 submit=0 step=0|two phases"},
    {"--blocks celestia=0", 1, "--blocks"},
    {"--blocks every=0", 1, "--blocks"},
    {"--blocks never", 1, "--blocks"},
    {"--listen h{64}:1", 1, "--listen"},
    {"--listen h:65536", 1, "--listen"},
    {"--listen :1", 1, "--listen"},
    {"--genesis-time 2001-02-29T00:00:00Z", 1, "--genesis-time"},
    {"--genesis-time 2001-02-28T00:00:00Zx", 1, "--genesis-time"},
    {"--seed s{999}", 1, "--seed is too long"},
    {"--chain-id s{999}", 1, "--chain-id is too long"},
    {"--fault kind=nonsense", 1, "--fault"},
    {FAULTS_32, 5, "faults=32"},
    {FAULTS_32 " --fault kind=drop", 1, "--fault"},
    {"SIGNAL=2 --first-blocks 1", 0,
     "{\"url\":\"http://"
     "127.0.0.1:77\",\"port\":77,\"chain_id\":\"devnet-1\",\"head\":1,\"account\"|\"tokens\":null}\nstop="
     "1\nfreed=1 wakes=1"},
    {"SIGNAL=15 FAILS=IO --token-file u", 2, "\"tokens\":\"u\"|stop=1"},
    {"SIGNAL=1 FULL=1", 0, "stop=1"},
    {"SIGNAL=1 NOHUP=1", 0, "stop=0|wakes=0"},
    {"SIGNAL=13", 0, "stop=0"},
    {"--listen h", 1, "--listen"},
    {"--listen h:x", 1, "--listen"},
    {"--blocks every=1x", 1, "--blocks"},
    {"--genesis-time x", 1, "--genesis-time"},
};

COMMAND_LINES_MAIN(fields, lines)
