/* ticket.c: the peers of a network as the source of heights.  A ticket or a network file names them, the genesis and the
 * trusted header.  Its checkpoint is not used: the log is derived from the genesis. */
#include "adapters/tickets/ticket.h"
#include "products/audit/heights/ascent.h"
#include "products/audit/heights/network.h"
#include "products/audit/heights/peers/peers.h"
#include "products/audit/heights/shared.h"
#include "services/host/p2p/networks.h"

#include <stdlib.h>

enum { ONE_HEADER_MS = 3000, LINK_START_MS = 10000 };

struct ticket_source {
    struct height_source base;
    struct peers peers;
    struct ascent ascent;
    bool introduced;    /* it is too late for a first answer */
    uint64_t required;  /* heights up to it must be delivered, whatever the peers claim */
    uint64_t newest;    /* the highest height that they claim, or must have */
    const char *dir;    /* of the follower; NULL: nothing is kept there */
};

bool peers_named(const char *name)
{
    struct config network = {.role = NULL};
    bool named = ticket_is_meant(name) || networks_find(name, &network, NULL) != DSDN_E_NOT_FOUND;
    config_free(&network);
    return named;
}

uint64_t peers_header_height(const char *name)
{
    struct config network = {.role = NULL};
    const uint64_t height = networks_read_join(name, &network, NULL) ? 0 : network.header.height;
    config_free(&network);
    return height;
}

/* ---- the source ---- */

static int introduce(struct height_source *source, struct dsdn_error *error)
{
    struct ticket_source *t = (struct ticket_source *)source;
    const struct audit_options *o = t->peers.options;
    if (t->introduced || !t->peers.verify_copy || o->quiet || o->to) return DSDN_OK;
    t->introduced = true;
    return first_answer(&t->peers, &t->ascent.named.header, error);
}

static int begin(struct height_source *source, struct dsdn_follow *follow, struct dsdn_error *error)
{
    struct ticket_source *t = (struct ticket_source *)source;
    struct ascent *a = &t->ascent;
    const struct audit_options *o = t->peers.options;
    int rc = ascent_begin(a, &t->peers.genesis, follow, t->dir, error);
    if (rc) return rc;
    if (!o->to && !o->follow && t->dir && source->last + 1 < a->next)
        return dsdn_fail(error, DSDN_E_INCOMPLETE, "the peers are behind: their newest height is %llu, and --state has already read %llu",
                         (unsigned long long)source->last, (unsigned long long)a->next - 1);
    if (a->goal > t->required) t->required = a->goal;
    bool is_new = a->trust.top.height == t->peers.genesis.event.da_start;
    if (is_new) rc = introduce(source, error);
    return rc ? rc : peers_read_from(&t->peers, &a->start, a->next, error);
}

static int get(struct height_source *source, uint64_t height, struct dsdn_da_height *out, struct dsdn_error *error)
{
    struct ticket_source *t = (struct ticket_source *)source;
    int rc = peers_get(&t->peers, height, t->required, celestia_timeout_ms(t->peers.options), out, error);
    return rc ? rc : ascent_pass(&t->ascent, out, error);
}

static int conclude(struct height_source *source, int rc, struct da_facts *facts, uint64_t *trusted_end, struct dsdn_error *error)
{
    struct ticket_source *t = (struct ticket_source *)source;
    if (!rc) rc = ascent_finish(&t->ascent, source, t->peers.options, error);
    *trusted_end = UINT64_MAX;
    facts->trust.anchor = t->ascent.trust.anchor;
    return rc;
}

/* Peers never say that they lack a header, and it may be mistyped or of another chain.  Their other headers would count as
 * progress for ever, so the time for this question is fixed. */
static int await_header(struct ticket_source *t, const struct dsdn_origin *header, uint64_t limit_ms, struct dsdn_origin *out,
                        struct dsdn_error *error)
{
    struct dsdn_da_height found;
    int rc = peers_read_from(&t->peers, header, header->height, error);
    t->peers.has_fixed_limit = true;
    if (!rc) rc = peers_get(&t->peers, header->height, header->height, limit_ms, &found, error);
    t->peers.has_fixed_limit = false;
    if (!rc) *out = header_make(header->height, found.time_ms, found.hash);
    return rc;
}

static int link_headers(void *self, const struct dsdn_origin *known, uint64_t height, struct dsdn_origin *out,
                        struct dsdn_error *error)
{
    struct ticket_source *t = self;
    struct dsdn_da_height found;
    if (!known) return dsdn_fail(error, DSDN_E_NOT_FOUND, "peers give no unverified header");
    const uint64_t higher = known->height > height ? known->height : height;
    if (higher > t->newest)
        return dsdn_fail(error, DSDN_E_INCOMPLETE, "the peers have no height %llu", (unsigned long long)higher);
    if (known->height == height) return await_header(t, known, ONE_HEADER_MS, out, error);
    int rc = known->height > height ? await_header(t, known, LINK_START_MS, &(struct dsdn_origin){0}, error) : DSDN_OK;
    if (!rc) rc = peers_read_from(&t->peers, known, height, error);
    if (!rc) rc = peers_get(&t->peers, height, higher, celestia_timeout_ms(t->peers.options), &found, error);
    if (!rc) *out = header_make(height, found.time_ms, found.hash);
    return rc;
}

static void close_source(struct height_source *source)
{
    struct ticket_source *t = (struct ticket_source *)source;
    ascent_close(&t->ascent);
    peers_close(&t->peers);
    free(t);
}

/* ---- ranges ---- */

static bool list_checkpoints(struct height_source *source, struct dsdn_buffer *text)
{
    return peers_list_checkpoints(&((struct ticket_source *)source)->peers, text);
}

static void idle(struct height_source *source)
{
    (void)p2p_turn(((struct ticket_source *)source)->peers.p2p, 0);
}

static void catch_up(struct height_source *source)
{
    struct peers *p = &((struct ticket_source *)source)->peers;
    const uint64_t newest = p->defers_news ? peers_await_news(p) : 0;
    if (newest > source->last) ((struct ticket_source *)source)->newest = source->last = newest;
}

static int detach(struct height_source *source, const struct audit_options *options, struct dsdn_error *error)
{
    struct ticket_source *t = (struct ticket_source *)source;
    t->dir = NULL;
    return peers_redial(&t->peers, options, error);
}

static int download(struct height_source *source, const struct days_checkpoint *checkpoint, FILE *to, struct dsdn_error *error)
{
    return peers_download_checkpoint(&((struct ticket_source *)source)->peers, checkpoint, to, error);
}

/* A peer accepts four links from one address, and the parent has one. */
static const struct shared_source_ops shared = {
    .children_max = 3, .list = list_checkpoints, .introduce = introduce, .idle = idle, .catch_up = catch_up,
    .detach = detach, .download = download};

/* ---- opening ---- */

/* --trusted-header, or else the ticket's header, or else the one in the genesis. */
static int choose_anchor(struct ticket_source *t, bool is_ticket, struct dsdn_error *error)
{
    const struct audit_options *o = t->peers.options;
    const struct ticket_header *offered = &t->peers.ticket.header;
    struct anchor *named = &t->ascent.named;
    int rc = celestia_anchor(o, &t->peers.genesis, named, error);
    if (!rc && named->kind == ANCHOR_SOURCE)
        return dsdn_fail(error, DSDN_E_USAGE, "--trusted-header node requires a Celestia source; a ticket has its own header");
    if (!o->trusted_header && offered->height)
        *named = (struct anchor){header_make(offered->height, 0, offered->hash), is_ticket ? ANCHOR_TICKET : ANCHOR_BASE};
    return rc;
}

/* The ticket says that the chain has come as far as its header, so peers that end below it are withholding heights. */
static int choose_end(struct ticket_source *t, struct dsdn_error *error)
{
    const struct audit_options *o = t->peers.options;
    uint64_t start = t->peers.genesis.event.da_start, newest = peers_newest(&t->peers);
    struct place to;
    int rc = options_place("to", o->to, PLACE_SEQUENCE | PLACE_TIME | PLACE_HEIGHT, &to, error);
    if (rc) return rc;
    const uint64_t named = t->ascent.named.header.height;
    t->required = t->peers.ticket.header.height > named ? t->peers.ticket.header.height : named;
    if (t->required < start) t->required = start;
    t->newest = t->base.last = newest > t->required ? newest : t->required;
    if (to.kind != PLACE_HEIGHT) return DSDN_OK;
    if (to.number < start)
        return dsdn_fail(error, DSDN_E_INCOMPLETE, "the log starts at height %llu, above the last height to read, %llu",
                         (unsigned long long)start, (unsigned long long)to.number);
    if (to.number > t->base.last)
        return dsdn_fail(error, DSDN_E_INCOMPLETE, "the newest height that the peers have is %llu, below --to height:%llu",
                         (unsigned long long)t->base.last, (unsigned long long)to.number);
    t->base.last = t->required = to.number;
    return DSDN_OK;
}

static int open_source(const char *name, const struct audit_options *options, bool defers_news, struct height_source **source,
                       const struct dsdn_genesis **genesis, struct dsdn_error *error)
{
    static const struct height_source_ops ops = {.begin = begin, .get = get, .conclude = conclude, .close = close_source};
    struct ticket_source *t = calloc(1, sizeof *t);
    *source = (struct height_source *)t;
    if (!t) return dsdn_fail(error, DSDN_E_NO_MEMORY, "out of memory");
    t->base = (struct height_source){.ops = &ops, .is_live = true, .linker = {link_headers, t}, .shared = &shared};
    t->peers.defers_news = defers_news;
    *genesis = &t->peers.genesis;
    int rc = peers_connect(&t->peers, name, options, error);
    if (!rc) rc = choose_anchor(t, ticket_is_meant(name), error);
    return rc ? rc : choose_end(t, error);
}

int peers_source_open(const char *name, const struct audit_options *options, struct height_source **source,
                      const struct dsdn_genesis **genesis, struct dsdn_error *error)
{
    return open_source(name, options, false, source, genesis, error);
}

int peers_open(struct input *in, const struct audit_options *options, struct dsdn_error *error)
{
    struct height_source *source;
    const struct dsdn_genesis *genesis;
    in->kind = INPUT_DA;
    /* Ranges need not wait for the newest height, unless --to depends on it. */
    int rc = open_source(in->name, options, in->aids.head_start && !options->to, &source, &genesis, error);
    if (!rc) {
        struct ticket_source *t = (struct ticket_source *)source;
        t->dir = in->dir;
        t->peers.verify_copy = in->aids.verify_copy;
        free(in->votes); /* of an earlier attempt */
        in->votes = t->peers.votes;
        t->peers.votes = NULL;
        rc = saved_follow(in, genesis, source, "peers", &t->ascent, error);
    }
    height_source_close(source);
    return rc;
}
