#include "products/phantom/node/devnet.h"

#include "net/clock.h"
#include "products/phantom/crypto/blake3.h"
#include "products/phantom/node/bond.h"

#include <errno.h>
#include <fcntl.h>
#include <inttypes.h>
#include <sodium.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/prctl.h>
#include <sys/wait.h>
#include <unistd.h>

enum { NODES_MAX = 64, WITNESS_MS = 100, POLL_MS = 50 };

static const char short_times[] = "pow=1,seats=4,hub_seats=4,epoch_anchors=40,activation_epochs=1,cooldown_epochs=0,link_anchors=4,"
                                  "attest_links=4,mint_anchors=10,key_epochs=1000000,maturity=20,maturity_2=20,maturity_3=20,"
                                  "bond=10000000000,unbonding_anchors=200,claim_anchors=4000,offence_anchors=4000";

struct devnet {
    const struct phantom_node_options *options;
    struct phantom_home_key founder;
    struct dsdn_genesis genesis;
    struct phantom_row_profile profile;
    uint32_t node_cnt;
    bool bonds;
    pid_t pids[NODES_MAX]; /* 0: it does not run */
    char url[512];
};

static volatile sig_atomic_t stopped, disturbed; /* a signal to stop came; that, or a node has ended */

static const char *node_dir(const struct devnet *d, uint32_t node, char dir[PATH_MAX])
{
    char name[32];
    (void)snprintf(name, sizeof name, "nodes/%u", node);
    return node ? phantom_home_path(d->options->dir, name, dir) : d->options->dir;
}

/* ---- the network ---- */

static int make_profile(struct devnet *d, const struct phantom_devnet_shape *shape, struct dsdn_error *error)
{
    struct phantom_row_profile *p = &d->profile;
    phantom_profile_default(p);
    int rc = phantom_home_set_constants(p, short_times, error);
    bool is_single = shape->seats <= 1 && shape->shards <= 1;
    p->shards = shape->shards ? shape->shards : 1;
    if (!is_single) p->seats = p->hub_seats = shape->seats ? shape->seats : 1;
    if (p->seats < p->seats_least) p->seats_least = p->seats;
    if (shape->pow && strcmp(shape->pow, "randomx") == 0)
        p->pow = 0;
    else if (shape->pow && strcmp(shape->pow, "blake3") != 0)
        return dsdn_fail(error, DSDN_E_USAGE, "--pow must be blake3 or randomx");
    if (!rc) rc = phantom_home_set_constants(p, shape->constants, error);
    if (rc) return rc;
    memcpy(p->founder_lock, d->founder.public_key, 32);
    phantom_blake3_tagged("phantom/devnet/1", d->founder.public_key, 32, p->seed);
    d->node_cnt = is_single ? 1 : (uint32_t)(p->hub_seats + (p->shards - 1) * p->seats);
    d->bonds = !is_single && !shape->unbonded;
    if (shape->unbonded && p->shards > 1) return dsdn_fail(error, DSDN_E_USAGE, "--unbonded allows one shard only: further shards need bonds");
    return d->node_cnt <= NODES_MAX ? DSDN_OK : dsdn_fail(error, DSDN_E_USAGE, "a devnet has at most %d seats in all shards together", NODES_MAX);
}

static int make_genesis(struct devnet *d, struct dsdn_error *error)
{
    uint8_t seats[NODES_MAX][32];
    char dir[PATH_MAX];
    uint32_t cnt = d->bonds ? 1 : d->node_cnt;
    int rc = d->node_cnt > 1 ? phantom_home_mkdir(phantom_home_path(d->options->dir, "nodes", dir), error) : DSDN_OK;
    for (uint32_t i = 0; !rc && i < d->node_cnt; i++) {
        struct phantom_home_keys keys;
        rc = phantom_home_keys(node_dir(d, i, dir), true, &keys, error);
        if (!rc) memcpy(seats[i], keys.seat.public_key, 32);
        sodium_memzero(&keys, sizeof keys);
    }
    return rc ? rc : phantom_genesis_make(&d->genesis, &d->profile, seats[0], cnt, error);
}

/* The first node's genesis is written last, so an interrupted creation is repeated. */
static int create(struct devnet *d, const char *options, struct dsdn_error *error)
{
    char dir[PATH_MAX];
    int rc = phantom_home_write_line(d->options->dir, "devnet", options, error);
    for (uint32_t i = d->node_cnt; !rc && i-- > 0;) {
        char path[PATH_MAX];
        (void)unlink(phantom_home_path(node_dir(d, i, dir), "genesis.json", path));
        rc = phantom_home_save_genesis(node_dir(d, i, dir), &d->genesis, error);
    }
    return rc;
}

/* The file `devnet` has the options with which the network was created.  Its genesis follows from them and the keys. */
static int open_network(struct devnet *d, const struct phantom_devnet_shape *shape, struct dsdn_error *error)
{
    const char *dir = d->options->dir;
    char options[2048], saved[sizeof options];
    (void)snprintf(options, sizeof options, "--seats %u --shards %u --pow %s%s%s%s", shape->seats ? shape->seats : 1,
                   shape->shards ? shape->shards : 1, shape->pow ? shape->pow : "blake3", shape->unbonded ? " --unbonded" : "",
                   shape->constants ? " --set " : "", shape->constants ? shape->constants : "");
    bool exists = phantom_home_has(dir, "genesis.json");
    if (exists && !phantom_home_read_line(dir, "devnet", saved, sizeof saved))
        return dsdn_fail(error, DSDN_E_USAGE, "%.200s is not a devnet; start its node with `dsdn-dag-node run`", dir);
    if (exists && strcmp(options, saved) != 0)
        return dsdn_fail(error, DSDN_E_USAGE, "this devnet was created with %.200s; give these options, or another directory", saved);
    int rc = phantom_home_mkdir(dir, error);
    if (!rc) rc = phantom_home_key(dir, "founder.key", !exists, &d->founder, error);
    if (!rc) rc = make_profile(d, shape, error);
    if (!rc) rc = make_genesis(d, error);
    return rc || exists ? rc : create(d, options, error);
}

/* ---- processes ---- */

static void on_signal(int number)
{
    disturbed = 1;
    if (number != SIGCHLD) stopped = 1;
}

static void catch_signals(void)
{
    static const int numbers[] = {SIGINT, SIGTERM, SIGHUP, SIGCHLD};
    const struct sigaction action = {.sa_handler = on_signal, .sa_flags = SA_NOCLDSTOP | SA_RESTART};
    for (size_t i = 0; i < sizeof numbers / sizeof *numbers; i++) {
        struct sigaction before;
        (void)sigaction(numbers[i], NULL, &before);
        if (numbers[i] != SIGHUP || before.sa_handler != SIG_IGN) (void)sigaction(numbers[i], &action, NULL);
    }
}

/* Bonded seats find each other in the ledger.  The others need all earlier nodes. */
static void list_peers(const struct devnet *d, uint32_t node, char *list, size_t cap)
{
    char dir[PATH_MAX], address[IP_TEXT_CAP];
    for (size_t i = 0, len = 0; i < (d->bonds ? 1 : node); i++)
        if (phantom_home_read_line(node_dir(d, (uint32_t)i, dir), "peer", address, sizeof address))
            len += (size_t)snprintf(list + len, cap - len, "%s%s", len ? "," : "", address);
}

static void exec_node(const char *const *argv, const char *log, pid_t parent)
{
    char program[PATH_MAX];
    int null = open("/dev/null", O_RDWR | O_CLOEXEC), err = log ? open(log, O_WRONLY | O_CREAT | O_APPEND | O_CLOEXEC, 0666) : STDERR_FILENO;
    if (null < 0 || err < 0 || dup2(null, STDIN_FILENO) < 0 || dup2(null, STDOUT_FILENO) < 0 || dup2(err, STDERR_FILENO) < 0) _exit(2);
    if (setpgid(0, 0) != 0 || prctl(PR_SET_PDEATHSIG, SIGKILL) != 0 || getppid() != parent) _exit(2);
    execv(realpath("/proc/self/exe", program) ? program : "/proc/self/exe", (char *const *)(uintptr_t)argv);
    _exit(2);
}

static int spawn(struct devnet *d, uint32_t node, struct dsdn_error *error)
{
    const struct phantom_node_options *o = d->options;
    char buffer[PATH_MAX], path[PATH_MAX], witness[16], every[24], peers[NODES_MAX * IP_TEXT_CAP] = "";
    const char *dir = node_dir(d, node, buffer);
    const char *argv[24] = {"dsdn-dag-node", "run", dir, "--http", node ? "127.0.0.1:0" : o->http, "--peers", "127.0.0.1:0",
                            "--witness-ms", witness, "--checkpoint-every", every, "--log-format", o->lines.json ? "json" : "text"};
    size_t cnt = 0;
    while (argv[cnt]) cnt++;
    (void)snprintf(witness, sizeof witness, "%u", o->witness_ms ? o->witness_ms : WITNESS_MS);
    (void)snprintf(every, sizeof every, "%" PRIu64, o->checkpoint_every);
    if (o->lines.most != DSDN_INFO) argv[cnt++] = o->lines.most == DSDN_DEBUG ? "--verbose" : "--quiet";
    /* The short unbonding time would let the others prune vertices before a delayed first node has them. */
    argv[cnt++] = "--keep-vertices";
    if (node) {
        argv[cnt++] = "--light";
        list_peers(d, node, peers, sizeof peers);
        argv[cnt++] = "--join";
        argv[cnt++] = peers;
    }
    pid_t parent = getpid(), pid = fork();
    if (pid < 0) return dsdn_fail_errno(error, errno, "cannot start node %u", node);
    if (!pid) exec_node(argv, node ? phantom_home_path(dir, "log", path) : NULL, parent);
    d->pids[node] = pid;
    return DSDN_OK;
}

static int node_ended(const struct devnet *d, uint32_t node, int status, struct dsdn_error *error)
{
    char dir[PATH_MAX];
    if (WIFSIGNALED(status)) return dsdn_fail(error, DSDN_E_IO, "node %u ended with signal %d", node, WTERMSIG(status));
    if (!node) return dsdn_fail(error, DSDN_E_IO, "the first node has stopped");
    return dsdn_fail(error, DSDN_E_IO, "node %u has stopped; see %.200s/log", node, node_dir(d, node, dir));
}

/* Starts a node again after kill -9, if `restart` allows it.  A node that ends in any other way ends the devnet. */
static int reap(struct devnet *d, bool restart, struct dsdn_error *error)
{
    int rc = DSDN_OK;
    for (uint32_t i = 0; !rc && i < d->node_cnt; i++) {
        int status;
        if (!d->pids[i] || waitpid(d->pids[i], &status, WNOHANG) <= 0) continue;
        d->pids[i] = 0;
        if (!restart || !WIFSIGNALED(status) || WTERMSIG(status) != SIGKILL) return node_ended(d, i, status, error);
        dsdn_line(&d->options->lines, DSDN_WARN, "devnet", "node %u was killed; starting it again", i);
        rc = spawn(d, i, error);
    }
    return rc;
}

static bool has_started(const struct devnet *d, uint32_t node, char *url, size_t cap)
{
    char buffer[PATH_MAX], pid[16];
    const char *dir = node_dir(d, node, buffer);
    return phantom_home_read_line(dir, "pid", pid, sizeof pid) && strtol(pid, NULL, 10) == d->pids[node] && phantom_home_read_line(dir, "url", url, cap);
}

static int start_nodes(struct devnet *d, struct dsdn_error *error)
{
    char url[sizeof d->url];
    for (uint32_t i = 0; i < d->node_cnt; i++) {
        int rc = spawn(d, i, error);
        while (!rc && !has_started(d, i, i ? url : d->url, sizeof url)) {
            if (disturbed) return dsdn_fail(error, DSDN_E_INTERRUPTED, "interrupted");
            clock_sleep(POLL_MS);
        }
        if (rc) return rc;
    }
    return DSDN_OK;
}

static void stop_nodes(const struct devnet *d)
{
    for (uint32_t i = 0; i < d->node_cnt; i++)
        if (d->pids[i]) (void)kill(d->pids[i], SIGTERM);
    for (uint32_t i = 0; i < d->node_cnt; i++)
        if (d->pids[i]) (void)waitpid(d->pids[i], NULL, 0);
}

/* ---- seating ---- */

static int seat_nodes(struct devnet *d, struct dsdn_error *error)
{
    struct phantom_client client;
    const struct phantom_funder funder = {&client, d->genesis.hash, &d->profile, &d->founder};
    char dir[PATH_MAX];
    int rc = phantom_client_open(&client, d->url, error);
    client.stopped = &disturbed;
    if (d->bonds) dsdn_line(&d->options->lines, DSDN_INFO, "devnet", "waiting until %u seats have bonds and committees", d->node_cnt);
    for (uint32_t i = 0; !rc && d->bonds && i < d->node_cnt; i++) rc = phantom_funder_bond(&funder, node_dir(d, i, dir), error);
    if (!rc) rc = phantom_funder_await(&funder, d->bonds ? (uint32_t)d->profile.shards : 0, d->node_cnt, error);
    phantom_client_close(&client);
    return rc;
}

static int supervise(struct devnet *d, void (*announce)(const char *url), struct dsdn_error *error)
{
    catch_signals();
    int rc = start_nodes(d, error);
    if (!rc) rc = seat_nodes(d, error);
    if (!rc) announce(d->url);
    int ended = rc && !stopped ? reap(d, false, error) : DSDN_OK;
    for (; !rc && !stopped; clock_sleep(POLL_MS)) rc = reap(d, true, error);
    stop_nodes(d);
    return stopped ? DSDN_OK : ended ? ended : rc;
}

int phantom_devnet_run(const struct phantom_devnet_shape *shape, const struct phantom_node_options *node, void (*announce)(const char *url),
                       struct dsdn_error *error)
{
    struct devnet d = {.options = node};
    int rc = open_network(&d, shape, error);
    if (!rc) rc = supervise(&d, announce, error);
    dsdn_genesis_free(&d.genesis);
    sodium_memzero(&d.founder, sizeof d.founder);
    return rc;
}
