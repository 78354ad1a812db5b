/* follow_one.h: one network, one follower (follow_util.h), and what most stories about them begin with.
 * Static functions only. */
#ifndef DSDN_TESTS_FOLLOW_ONE_H
#define DSDN_TESTS_FOLLOW_ONE_H

#include "tests/support/follow_util.h"

static struct net net;
static struct fol fol;

static inline void begin(const struct net_parameter *parameters)
{
    net_open(&net, true, parameters);
    fol_open(&fol, &net);
}

static inline void end(void)
{
    fol_close(&fol);
    net_close(&net);
}

/* An honest batch on `parent`, posted at a height of its own. */
static inline int publish(int parent, uint64_t height)
{
    int node = net_make(
        &net, &(struct net_batch){.parent = parent, .origin = height - 1, .pool = 1 + parent % USERS});
    if (height > net.now) net_block(&net, height);
    net_post(&net, node, false);
    return node;
}

#define MAKE(...) net_make(&net, &(struct net_batch){__VA_ARGS__})

static inline int post_at(uint64_t height, int node, bool certified)
{
    if (height > net.now) net_block(&net, height);
    net_post(&net, node, certified);
    return node;
}

static inline int chain_of(int parent, uint64_t first, uint64_t last)
{
    for (uint64_t h = first; h <= last; h++) parent = publish(parent, h);
    return parent;
}

static inline void says(const struct dsdn_error *e, int code, const char *part)
{
    if (e->code != code)
        fail_msg("%s where %s was expected: %s", dsdn_error_name(e->code), dsdn_error_name(code), e->message);
    if (!strstr(e->message, part)) fail_msg("\"%s\" is not in \"%s\"", part, e->message);
}

static inline struct dsdn_follow_status status_now(void)
{
    struct dsdn_follow_status s;
    dsdn_follow_status(fol.f, &s);
    return s;
}

#endif
