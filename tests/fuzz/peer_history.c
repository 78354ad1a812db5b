/* The genesis, checkpoints and certified batches between peers.  The input is one task and then messages of one peer: whatever they
 * are, only a part with the manifest's hash is written, and nothing grows beyond its limit.
 *
 *     task u8, then for each message: kind u8 (bit 7: it is the response to the open request), length u16, body */
#include "tests/fuzz/fuzz.h"

#include "adapters/p2p/certified.h"
#include "adapters/p2p/checkpoint_exchange.h"
#include "adapters/p2p/genesis_exchange.h"
#include "tests/support/peer_net.h"

static const uint8_t file[] = "a checkpoint";

static struct dsdn_view own_genesis(void *self)
{
    (void)self;
    return (struct dsdn_view){file, sizeof file};
}

static bool own_list(void *self, struct checkpoint_list *out)
{
    (void)self;
    out->items[out->cnt++] = (struct listed_checkpoint){.bytes = sizeof file};
    return true;
}

static uint64_t own_file(void *self, uint64_t sequence, bool declarations, uint64_t offset, uint8_t *out, size_t len)
{
    (void)self, (void)declarations;
    if (sequence) return 0;
    if (len && offset < sizeof file) memcpy(out, file + offset, len < sizeof file - offset ? len : sizeof file - offset);
    return sizeof file;
}

static bool own_blob(void *self, uint64_t sequence, struct dsdn_buffer *out)
{
    (void)self;
    CHECK(sequence == 0);
    return !dsdn_buffer_add(out, file, sizeof file, NULL);
}

static bool is_known(void *self, const uint8_t hash[32])
{
    (void)self;
    return hash[0];
}

static enum certified_verdict judge(void *self, uint64_t sequence, struct dsdn_view blob, const char **why)
{
    (void)self, (void)sequence, (void)why;
    CHECK(blob.len && blob.len <= CERTIFIED_MAX);
    return (enum certified_verdict)(blob.bytes[0] % 4);
}

static int write_part(void *self, uint64_t offset, struct dsdn_view part, struct dsdn_error *error)
{
    (void)self, (void)error;
    CHECK(!offset && part.len == sizeof file && memcmp(part.bytes, file, sizeof file) == 0);
    return DSDN_OK;
}

/* ---- the other peer ---- */

static uint32_t open_requests[256];

static void note_request(void *self, struct swarm_peer *peer, const struct swarm_message *m)
{
    (void)self, (void)peer;
    open_requests[m->kind] = m->request;
}

#define ANY(kind) {kind, LANE_BULK, 4096, 1 << 16, false}
static const struct swarm_kind kinds[] = {ANY(KIND_GENESIS), ANY(KIND_CHECKPOINTS), ANY(KIND_DECLARATIONS), ANY(KIND_MANIFEST),
                                          ANY(KIND_PART),    ANY(KIND_CERTIFIED),   ANY(KIND_BATCH),        ANY(0)};
static const struct swarm_protocol other = {.kinds = kinds, .message = note_request};

static void send_next(struct swarm_peer *link, struct input *in)
{
    uint8_t choice = take8(in), kind = kinds[(choice & 127) % 7].kind;
    size_t len = take16(in);
    struct dsdn_view body = {in->at, len < in->left ? len : in->left};
    in->at += body.len;
    in->left -= body.len;
    if (choice & 128)
        swarm_respond(link, kind, open_requests[kind], SWARM_OK, body);
    else
        (void)(kind == KIND_CERTIFIED ? swarm_send(link, kind, body) : swarm_request(link, kind, body, 1000, 0));
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    static struct checkpoint_survey survey;
    struct input in = {data, size};
    struct peer_net *net = peer_net_new(1);
    struct peer_host *a = peer_net_add(net, "11.1.0.1", NULL), *b = peer_net_add(net, "11.2.0.1", NULL);
    struct genesis_exchange genesis = {.swarm = a->swarm, .own = own_genesis};
    struct checkpoint_exchange checkpoints = {.swarm = a->swarm, .list = own_list, .read = own_file};
    struct certified certified = {.swarm = a->swarm, .blob = own_blob, .known = is_known};
    struct dsdn_buffer bytes = {NULL, 0, 0};
    bool have = false;
    uint8_t hash[32];
    memset(open_requests, 0, sizeof open_requests);
    CHECK(!swarm_add(a->swarm, &genesis_protocol, &genesis, NULL) && !swarm_add(a->swarm, &checkpoint_protocol, &checkpoints, NULL) &&
          !swarm_add(a->swarm, &certified_protocol, &certified, NULL) && !swarm_add(b->swarm, &other, NULL, NULL));
    survey.sources[0] = (struct checkpoint_source){.id = peer_net_link(a, b)->id};
    survey.cnt = 1;
    struct checkpoint_task task = {.kind = (uint8_t)(KIND_CHECKPOINTS + take8(&in) % 4), .survey = &survey, .source = survey.sources,
                                   .checkpoint.bytes = sizeof file, .timeout_ms = 5000, .bytes = &bytes, .bytes_max = 32, .have = &have,
                                   .write = write_part};
    dsdn_sha256(file, sizeof file, hash);
    CHECK(task.kind != KIND_PART || !dsdn_buffer_add(&bytes, hash, 32, NULL));
    checkpoint_start(&checkpoints, &task);
    genesis_want(&genesis, b->options.genesis);
    certified_update(&certified, &(struct certified_log){.run = {0, 1, {1}}, .next = 1, .want = 1});
    peer_net_run(net, 150);
    for (struct swarm_peer *link; in.left && (link = swarm_next(b->swarm, NULL));) {
        send_next(link, &in);
        peer_net_run(net, 150);
        certified_take(&certified, judge, NULL);
        CHECK(certified.downloads <= 1 && genesis.downloads <= 1 && !genesis.found.bytes && bytes.len <= task.bytes_max);
    }
    peer_net_free(net);
    CHECK(!certified.downloads && !certified.heard && !genesis.downloads);
    checkpoint_exchange_free(&checkpoints);
    dsdn_buffer_free(&bytes);
    return 0;
}
