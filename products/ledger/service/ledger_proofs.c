#include "products/ledger/service/ledger_proofs.h"

#include "adapters/days/checkpoints.h"
#include "adapters/days/read/recent.h"
#include "adapters/p2p/heights.h"
#include "products/ledger/service/ledger.h"
#include "net/server/file_headers.h"

#include <errno.h>
#include <fcntl.h>
#include <inttypes.h>
#include <stdlib.h>
#include <sys/stat.h>
#include <unistd.h>

#define BINARY "application/octet-stream"

enum { NAME_CAP = 40, PIECE_BYTES = 64 << 10 };

/* ---- the folder of days ---- */

/* NULL: a folder of days has no such file. */
static const char *type_of(const char *name)
{
    const size_t digits = strspn(name, "0123456789");
    if (strcmp(name, DAYS_INDEX) == 0 || strcmp(name, DAYS_CHECKPOINTS) == 0) return "text/plain";
    if (strcmp(name, DAYS_PAGE) == 0) return "text/html";
    if (strcmp(name, DAYS_GENESIS) == 0) return "application/json";
    if (day_is_date(name) && strcmp(name + DAY_DATE_LEN, DAYS_SUFFIX) == 0) return BINARY;
    return digits && strcmp(name + digits, ".checkpoint") == 0 ? BINARY : NULL;
}

bool ledger_asks_for_days(void *self, const struct dsdn_request *r)
{
    const struct dsdn_http_head *head = dsdn_request_head(r);
    char name[NAME_CAP];
    (void)self;
    if (!head || *head->target != '/') return false;
    const char *path = head->target + 1;
    return snprintf(name, sizeof name, "%.*s", (int)strcspn(path, "?"), path) < NAME_CAP && type_of(name);
}

/* It holds no descriptor between two pieces, so slow clients cannot use up those that the log needs. */
struct file_part {
    char path[PATH_MAX];
    struct stat file;
    uint64_t from;
};

static ssize_t read_part(struct dsdn_request *r, uint64_t at, char *out, size_t cap)
{
    const struct file_part *part = r->state;
    struct stat now;
    int fd = open(part->path, O_RDONLY | O_CLOEXEC);
    if (fd < 0) return DSDN_STREAM_BREAK;
    bool same = fstat(fd, &now) == 0 && now.st_size == part->file.st_size;
    ssize_t len = same ? pread(fd, out, cap, (off_t)(part->from + at)) : 0;
    close(fd);
    return len > 0 ? len : DSDN_STREAM_BREAK;
}

static void answer_part(struct dsdn_request *r, struct file_part *part, const char *type)
{
    const uint64_t size = (uint64_t)part->file.st_size;
    uint64_t from, len;
    char range[80];
    dsdn_answer_header(r, "Accept-Ranges", "bytes");
    switch (dsdn_http_range(dsdn_request_header(r, "Range"), size, &from, &len)) {
    case DSDN_RANGE_WHOLE: dsdn_answer_stream(r, 200, type, size, read_part); break;
    case DSDN_RANGE_PART:
        part->from = from;
        (void)snprintf(range, sizeof range, "bytes %" PRIu64 "-%" PRIu64 "/%" PRIu64, from, from + len - 1,
                       size);
        dsdn_answer_header(r, "Content-Range", range);
        dsdn_answer_stream(r, 206, type, len, read_part);
        break;
    case DSDN_RANGE_BEHIND:
        (void)snprintf(range, sizeof range, "bytes */%" PRIu64, size);
        dsdn_answer_header(r, "Content-Range", range);
        dsdn_answer_error(r, 416, "RANGE", "the range begins after the end of the file");
    }
}

static void answer_empty_index(const struct ledger *l, struct dsdn_request *r)
{
    struct days_index index = {.cnt = 0};
    struct dsdn_buffer text = {0};
    memcpy(index.genesis, l->seq.genesis.hash, 32);
    if (days_index_write(&index, &text, NULL))
        dsdn_answer_error(r, 503, "UNAVAILABLE", "out of memory");
    else
        dsdn_answer(r, 200, type_of(DAYS_INDEX), text.bytes, text.len);
    dsdn_buffer_free(&text);
}

static void free_state(struct dsdn_request *r)
{
    free(r->state);
}

/* A checkpoint has plain rows, and the list of checkpoints has roots, which would confirm a guess of them. */
static bool tells_of_rows(const char *name)
{
    return strcmp(name, DAYS_CHECKPOINTS) == 0 || strstr(name, ".checkpoint");
}

void ledger_serve_days(void *self, struct dsdn_request *r)
{
    const struct ledger *l = self;
    const char *name = r->values[0].text;
    if (strcmp(name, DAYS_GENESIS) == 0) {
        joining_genesis(self, r);
        return;
    }
    if (ledger_is_private(l) && tells_of_rows(name)) {
        dsdn_answer_error(r, 404, "NOT_FOUND", "a private ledger publishes no checkpoints");
        return;
    }
    struct file_part *part = ledger_request_state(r, sizeof *part, free_state);
    if (!part) return;
    (void)snprintf(part->path, sizeof part->path, "%s/days/%s", l->seq.options->host.data, name);
    if (stat(part->path, &part->file) == 0)
        answer_part(r, part, type_of(name));
    else if (errno != ENOENT)
        dsdn_answer_error(r, 503, "UNAVAILABLE", "the folder of days cannot be read");
    else if (strcmp(name, DAYS_INDEX) == 0)
        answer_empty_index(l, r);
    else
        dsdn_answer_error(r, 404, "NOT_FOUND", "the folder of days has no such file");
}

/* ---- the heights after the last day ---- */

void ledger_serve_step(void *self, struct dsdn_request *r)
{
    const struct ledger *l = self;
    const struct dsdn_view step = heights_newest_step(l->seq.host.follower.keeper->heights);
    if (step.len)
        dsdn_answer(r, 200, BINARY, step.bytes, step.len);
    else
        dsdn_answer_error(r, 404, "NOT_FOUND", "no proof has been stored yet");
}

/* A proof can have many megabytes, so only a piece of it is in memory. */
struct proof_page {
    struct proof_store *store;
    uint64_t height;
    uint32_t offset; /* of the next piece in that height's proof */
    struct dsdn_buffer piece;
    size_t sent; /* of the piece */
};

static bool load_piece(struct proof_page *p)
{
    static const uint8_t lengths[RECENT_FIXED];
    p->piece.len = p->sent = 0;
    if (!p->offset && dsdn_buffer_add(&p->piece, lengths, sizeof lengths, NULL)) return false;
    if (!p->offset) (void)p->store->ops->read_step(p->store, p->height, &p->piece); /* few heights have one */
    const size_t before = p->piece.len;
    const uint32_t proof_len = p->store->ops->read(p->store, p->height, p->offset, PIECE_BYTES, &p->piece);
    if (!proof_len) return false;
    if (!p->offset) {
        dsdn_store32(p->piece.bytes, (uint32_t)(before - RECENT_FIXED));
        dsdn_store32(p->piece.bytes + 4, proof_len);
    }
    p->offset += (uint32_t)(p->piece.len - before);
    if (p->offset < proof_len) return true;
    p->offset = 0;
    p->height++;
    return true;
}

static ssize_t read_page(struct dsdn_request *r, uint64_t at, char *out, size_t cap)
{
    struct proof_page *p = r->state;
    if (p->sent == p->piece.len) {
        if (!p->offset && at >= RECENT_PAGE_BYTES) return DSDN_STREAM_END;
        if (!load_piece(p)) return p->offset ? DSDN_STREAM_BREAK : DSDN_STREAM_END;
    }
    const size_t len = p->piece.len - p->sent < cap ? p->piece.len - p->sent : cap;
    memcpy(out, p->piece.bytes + p->sent, len);
    p->sent += len;
    return (ssize_t)len;
}

static void free_page(struct dsdn_request *r)
{
    struct proof_page *p = r->state;
    dsdn_buffer_free(&p->piece);
    free(p);
}

void ledger_serve_proofs(void *self, struct dsdn_request *r)
{
    const struct ledger *l = self;
    struct proof_page *p = ledger_request_state(r, sizeof *p, free_page);
    if (!p) return;
    p->store = l->seq.host.follower.keeper->proofs;
    p->height = r->values[0].number;
    if (load_piece(p))
        dsdn_answer_stream(r, 200, BINARY, DSDN_STREAM_OPEN, read_page);
    else
        dsdn_answer_error(r, 404, "NOT_FOUND", "the sequencer has no proof of that height");
}
