/* joining_routes.c: GET /genesis, /network, /snapshots and /checkpoints/...  A download holds no file and no memory of
 * its own beyond the server's buffer, so the limit on connections bounds the cost. */
#include "services/sequencer/joining_routes.h"

#include "adapters/primary.h"
#include "net/http.h"
#include "services/sequencer/sequencer.h"

#include <fcntl.h>
#include <sys/stat.h>
#include <unistd.h>

enum { SEQUENCE, FROM, BYTES }; /* parameters of the routes */
enum { INDEX_MAX = 1 << 20 };

/* Roots are declared by the count of batches, and an idle network makes one in each --idle. */
static void check_idle(const struct sequencer *seq)
{
    uint64_t every = (uint64_t)dsdn_genesis_parameter(&seq->genesis.event, DSDN_PARAMETER_attest_every);
    uint64_t seconds = every * seq->options->idle_ms / 1000;
    if (seconds > DSDN_PRIMARY_PERIOD / 2)
        dsdn_line(seq->lines, DSDN_WARN, "checkpoint",
                  "with this --idle an idle network declares a checkpoint only every %llu hours, and Celestia prunes "
                  "after 168. To do: lower --idle or the parameter attest_every",
                  (unsigned long long)(seconds / 3600));
}

int joining_routes_open(struct sequencer *seq, struct dsdn_error *error)
{
    check_idle(seq);
    dsdn_text_init(&seq->genesis_json, DSDN_GENESIS_MAX, 2);
    int rc = dsdn_genesis_write(&seq->genesis, &seq->genesis_json, error);
    dsdn_text_line(&seq->genesis_json);
    if (!rc) rc = dsdn_text_status(&seq->genesis_json, error);
    return rc || !seq->options->public_da ? rc : dsdn_http_check(seq->options->public_da, error);
}

static ssize_t read_genesis(struct dsdn_request *r, uint64_t at, char *out, size_t cap)
{
    const struct dsdn_text *text = r->state;
    if (at >= text->len) return DSDN_STREAM_END;
    size_t len = text->len - at < cap ? text->len - (size_t)at : cap;
    memcpy(out, text->bytes + at, len);
    return (ssize_t)len;
}

void joining_genesis(void *self, struct dsdn_request *r)
{
    struct dsdn_text *text = &((struct sequencer *)self)->genesis_json;
    r->state = text;
    dsdn_answer_stream(r, 200, "application/json", text->len, read_genesis);
}

/* ---- /network ---- */

static void write_members(struct dsdn_text *t, const struct kept_checkpoint *c)
{
    dsdn_text_member_decimal(t, "sequence", c->offered.declared.sequence);
    dsdn_text_member_hex(t, "root", c->offered.declared.root, 32);
    dsdn_text_member_decimal(t, "bytes", c->offered.bytes);
    dsdn_text_member_decimal(t, "height", c->offered.height);
    dsdn_text_member_decimal(t, "time_ms", c->offered.time_ms);
    dsdn_text_key(t, "complete");
    dsdn_text_bool(t, c->complete);
}

static void write_list(struct dsdn_text *t, const char *key, const struct checkpoints *k)
{
    dsdn_text_key(t, key);
    dsdn_text_open(t, '[');
    for (uint32_t i = k->cnt; i-- > 0;) {
        if (k->kept[i].skipped) continue;
        dsdn_text_open(t, '{');
        write_members(t, &k->kept[i]);
        dsdn_text_close(t, '}');
    }
    dsdn_text_close(t, ']');
}

static void answer_object(struct dsdn_request *r, struct dsdn_text *t)
{
    dsdn_text_close(t, '}');
    dsdn_text_line(t);
    dsdn_answer_header(r, "Cache-Control", "no-cache");
    dsdn_answer_text(r, 200, "application/json", t);
}

static void write_header(struct dsdn_text *t, const struct checkpoints *k)
{
    struct dsdn_header header;
    char hash[65], pin[96];
    if (!k->has_batch || dsdn_header_decode(k->batch, sizeof k->batch, &header, NULL)) return;
    dsdn_hex_encode(header.origin.hash, 32, hash);
    snprintf(pin, sizeof pin, "%llu:%s", (unsigned long long)header.origin.height, hash);
    dsdn_text_member_string(t, "header", pin);
    dsdn_text_member_hex(t, "batch", k->batch, sizeof k->batch);
}

void joining_network(void *self, struct dsdn_request *r)
{
    const struct sequencer *seq = self;
    const struct checkpoints *k = &seq->host.checkpoints;
    struct dsdn_text t;
    dsdn_text_init(&t, INDEX_MAX, 0);
    dsdn_text_open(&t, '{');
    dsdn_text_member_hex(&t, "genesis", seq->genesis.hash, 32);
    if (seq->options->public_da) dsdn_text_member_string(&t, "public_da", seq->options->public_da);
    write_header(&t, k);
    write_list(&t, "checkpoints", k);
    answer_object(r, &t);
}

/* ---- /snapshots ---- */

void joining_snapshots(void *self, struct dsdn_request *r)
{
    const struct host *h = self;
    struct dsdn_text t;
    dsdn_text_init(&t, INDEX_MAX, 0);
    dsdn_text_open(&t, '{');
    write_list(&t, "snapshots", &h->checkpoints);
    answer_object(r, &t);
}

static void write_declarations(struct dsdn_text *t, const struct dsdn_state *s, uint64_t sequence)
{
    struct dsdn_walk walk;
    uint8_t prefix[8];
    dsdn_store64_be(prefix, sequence);
    dsdn_walk_begin(&walk, &s->tables[dsdn_sys_TABLE_attestation], 0, prefix, sizeof prefix);
    dsdn_text_key(t, "declarations");
    dsdn_text_open(t, '[');
    for (uint32_t row; (row = dsdn_walk_next(&walk)) != DSDN_NO_ROW;) {
        const struct dsdn_sys_row_attestation *declared = dsdn_sys_attestation_at(s, row);
        dsdn_text_open(t, '{');
        if (dsdn_zero32(declared->signer))
            dsdn_text_member_string(t, "signer", "sequencer");
        else
            dsdn_text_member_hex(t, "signer", declared->signer, 32);
        dsdn_text_member_hex(t, "root", declared->root, 32);
        dsdn_text_close(t, '}');
    }
    dsdn_text_close(t, ']');
}

void joining_snapshot(void *self, struct dsdn_request *r)
{
    struct host *h = self;
    const struct kept_checkpoint *c = checkpoints_find(&h->checkpoints, r->values[SEQUENCE].number);
    struct dsdn_text t;
    if (!c) {
        dsdn_answer_error(r, 404, "NOT_FOUND", "no snapshot is kept for this batch; /snapshots lists those that are");
        return;
    }
    dsdn_text_init(&t, INDEX_MAX, 0);
    dsdn_text_open(&t, '{');
    write_members(&t, c);
    write_declarations(&t, host_state(h), c->offered.declared.sequence);
    answer_object(r, &t);
}

/* ---- files ---- */

static const char *kind_of(const struct dsdn_request *r)
{
    return r->route->answer == joining_checkpoint ? "checkpoint" : "declarations";
}

static uint64_t offset_of(const struct dsdn_request *r)
{
    return r->values[FROM].given ? r->values[FROM].number : 0;
}

/* Checkpoints never change and declarations only grow, so it does not matter if the file is replaced meanwhile. */
static ssize_t read_file(struct dsdn_request *r, uint64_t at, char *out, size_t cap)
{
    char path[CHECKPOINTS_PATH_CAP];
    checkpoints_path(r->state, r->values[SEQUENCE].number, kind_of(r), path);
    int fd = open(path, O_RDONLY | O_CLOEXEC);
    if (fd < 0) return DSDN_STREAM_BREAK;
    ssize_t len = pread(fd, out, cap, (off_t)(offset_of(r) + at));
    close(fd);
    return len > 0 ? len : DSDN_STREAM_BREAK;
}

static void answer_file(struct checkpoints *k, struct dsdn_request *r)
{
    char path[CHECKPOINTS_PATH_CAP];
    struct stat status;
    checkpoints_path(k, r->values[SEQUENCE].number, kind_of(r), path);
    if (!checkpoints_find(k, r->values[SEQUENCE].number) || stat(path, &status) != 0) {
        dsdn_answer_error(r, 404, "NOT_FOUND", "no checkpoint is kept for this batch; /network lists those that are");
        return;
    }
    if (offset_of(r) > (uint64_t)status.st_size) {
        dsdn_answer_error(r, 400, "USAGE", "`from` is past the end of the checkpoint");
        return;
    }
    uint64_t len = (uint64_t)status.st_size - offset_of(r);
    if (r->values[BYTES].given && r->values[BYTES].number < len) len = r->values[BYTES].number;
    r->state = k;
    dsdn_answer_stream(r, 200, "application/octet-stream", len, read_file);
}

void joining_checkpoint(void *self, struct dsdn_request *r)
{
    answer_file(&((struct host *)self)->checkpoints, r);
}

void joining_declarations(void *self, struct dsdn_request *r)
{
    answer_file(&((struct host *)self)->checkpoints, r);
}
