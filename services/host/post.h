/* post.h: how a node's bundles come into the log: by the coordinator, or, when that has been away for a
 * minute, as direct bundles on the primary (docs/explanation/publishing.md).  One bundle at a time; the node says it
 * again until the log shows it, so nothing is kept here. */
#ifndef DSDN_SERVICES_HOST_POST_H
#define DSDN_SERVICES_HOST_POST_H

#include "adapters/submit.h"
#include "services/host/budget.h"
#include "services/host/submission.h"
#include "net/lines.h"

struct follower;

struct post_options {
    const char *coordinator; /* URLs, separated by commas; NULL: none */
    struct routing *peers;   /* one more route; NULL: none */
    struct coordinators *shared; /* instead of URLs, those of another post, which must outlive this one; or NULL */
    const char *data;        /* directory for the list of discovered coordinators; NULL: no discovery */
    struct dsdn_da *da;      /* the primary; must outlive the post */
    bool read_only;          /* there is no Celestia node to post through */
    uint8_t genesis[32];
    const struct dsdn_lines *lines;
};

struct post {
    struct post_options options;
    struct coordinators coordinators;
    struct submission submission;
    struct dsdn_submitter *submitter;
    uint64_t seen_height; /* the highest that post_saw got */
    uint8_t *bundle;    /* being posted, or to be posted again ... */
    uint64_t again_ms;  /* ... at this time; 0: it is not */
    size_t len;
    uint64_t first_ms; /* when it was said first */
    uint64_t forced_ms; /* since when it needs forced inclusion; 0: it does not */
    bool charged;       /* it is counted in the budget */
    bool landed;        /* it is on the primary, whoever posted it */
    const struct follower *follower; /* see post_limit; NULL: there is no limit */
    struct budget budget;
    uint64_t away_ms; /* since when the coordinator takes nothing; 0: it does */
    uint32_t failures; /* calls since then */
    uint64_t posted, direct;
    struct dsdn_trouble away, primary;
};

int post_open(struct post *p, const struct post_options *options, struct dsdn_error *error);
/* post_open_beside opens a further post with the coordinators of `first`, which must outlive it. */
int post_open_beside(struct post *p, struct post *first, struct dsdn_error *error);
void post_close(struct post *p);
/* post_limit caps what is posted to the primary at `daily` units (budget.h).  The follower's state tells what protects stake. */
void post_limit(struct post *p, const struct follower *follower, uint64_t daily);
/* post_say begins to post a bundle; it takes the place of another one that is under way.  If it is still said after five minutes
 * of local time, it goes to the primary, whatever the coordinator answers.  urgent: after one minute. */
void post_say(struct post *p, struct dsdn_view bundle, bool urgent, uint64_t now_ms);
/* post_send is post_say for a caller that decides by itself when the bundle also goes to the primary. */
void post_send(struct post *p, struct dsdn_view bundle, bool forced, uint64_t now_ms);
/* post_force posts a bundle only to the primary. */
void post_force(struct post *p, struct dsdn_view bundle, uint64_t now_ms);
/* post_cut_off: there is no coordinator, or none has responded for a minute. */
bool post_cut_off(struct post *p, uint64_t now_ms);
/* Heights of the primary, as they are read. */
void post_saw(struct post *p, const struct dsdn_da_height *height);
void post_step(struct post *p, uint64_t head, uint64_t now_ms);
/* post_stuck: the bundle has needed forced inclusion for half a minute, and is not on the primary. */
bool post_stuck(const struct post *p, uint64_t now_ms);
/* post_is_in: this height has the bundle as a forced-inclusion transaction of this network. */
bool post_is_in(const struct dsdn_da_height *height, const uint8_t genesis[32], struct dsdn_view bundle);
/* post_blocked says why bundles can reach the log neither through a coordinator nor directly; NULL: they can. */
const struct dsdn_trouble *post_blocked(const struct post *p, uint64_t now_ms);

/* post_bundle hands one bundle to a coordinator and waits for its answer.  A coordinator that is starting answers 503, so that
 * is retried for 15 seconds. */
int post_bundle(const char *coordinator, struct dsdn_view bundle, struct dsdn_error *error);
/* post_ask posts nothing to a URL and copies the answer, ended by a zero byte, to *text, to be freed. */
int post_ask(const char *url, char **text, struct dsdn_error *error);

#endif
