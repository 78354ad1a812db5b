/* story_util.h: stories (docs/reference/fixtures.md) as short texts, for tests of what becomes of them.  Static
 * functions only. */
#ifndef DSDN_TESTS_STORY_UTIL_H
#define DSDN_TESTS_STORY_UTIL_H

#include "roles/dsdn.h"
#include "roles/fixture/fixture_story.h"
#include "tests/support/scratch.h"

#define BEGIN "title t\nwhy w\nkeys olga node1 node2\nhashes tls\ntree tree leaves=5\n"
#define NODE                                                                                                 \
    "defaults NodeRegistered {\"operator\": \"$olga\", \"role\": 1, \"node_class\": 0, \"zone\": \"z\",\n"   \
    "  \"address\": \"\", \"capacity_gb\": 1, \"tls_fingerprint\": \"%tls\", \"tls_not_after\": \"@30d\",\n" \
    "  \"binding_expiry\": \"@60d\", \"label\": \"x\"}\n"
#define REGISTER(key) "event NodeRegistered {\"node_id\": \"$" key "\", \"node_sig\": \"sign:" key "\"}\n"

#define NAMES(members, approvals)                                                                            \
    "event QuorumValidatorSetDeclared {\"set_id\": 1, \"members\": \"" members                               \
    "\", \"threshold_pct\": 67, \"approvals\": \"" approvals "\"}\n"

static inline int compile(struct dsdn_story *s, const char *text, struct dsdn_error *error)
{
    *s = (struct dsdn_story){.tip = DSDN_STORY_NONE};
    return dsdn_story_compile(s, &dsdn_catalogue, text, strlen(text), error);
}

static inline void compile_good(struct dsdn_story *s, const char *text)
{
    struct dsdn_error error = DSDN_ERROR_INIT;
    if (compile(s, text, &error)) fail_msg("%s", error.message);
}

/* A story that is blessed after this keeps protocol 1.0.0 unless it names another, as those of earlier releases do. */
static inline void mark_as_recorded(const struct path *directory)
{
    const struct path expected = sub(directory, "expect.txt");
    if (access(expected.text, F_OK) != 0) spew(expected.text, (const uint8_t *)"", 0);
}

/* Records the story in a folder and checks it; returns what the check says. */
static inline int record_and_check(const struct path *directory, const char *story, struct dsdn_error *error)
{
    struct dsdn_fixture_result result;
    struct path file = sub(directory, "story.txt");
    spew(file.text, (const uint8_t *)story, strlen(story));
    mark_as_recorded(directory);
    int rc = dsdn_fixture_record(&dsdn_catalogue, directory->text, true, error);
    return rc ? rc : dsdn_fixture_check(&dsdn_catalogue, directory->text, NULL, &result, error);
}

#endif
