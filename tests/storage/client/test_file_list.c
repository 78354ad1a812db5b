/* link: --wrap=agent_begin_light --wrap=agent_end --wrap=client_names_open --wrap=client_get_manifest */
/* The states in the list of files (docs/reference/files.md). */
#include "tests/support/scratch.h"

#include "products/storage/client/files/get.h"
#include "products/storage/client/files/names.h"
#include "tests/support/fail_call.h"

/* Newest first: a name ('?': unreadable, '/': not a file), a time, and '.', 'u' (unfinished) or 'e'
 * (expired). */
static const char *versions;

INSTEAD(int, agent_begin_light, (struct dsdn * a, enum agent_use use, ERROR))
{
    (void)a, (void)why;
    assert_int_equal(use, AGENT_READS);
    return DSDN_OK;
}

INSTEAD(int, agent_end, (struct dsdn * a, int rc))
{
    (void)a;
    return rc;
}

INSTEAD(int, client_names_open, (struct names * n, struct dsdn *a, const uint8_t owner[32], ERROR))
{
    *n = (struct names){.agent = a};
    for (const char *at = versions; *at; at += 3) {
        struct dsdn_version *v = dsdn_versions_add_undeclared(&n->versions, owner);
        v->declared_ms = (uint64_t)(at[1] - '0');
        if (at[2] != 'u') v->state = at[2] == 'e' ? DSDN_VERSION_EXPIRED : DSDN_VERSION_COMPLETE;
        if (*at != '?') assert_int_equal(dsdn_version_set_name(v, (char[]){*at, 0}, 1, why), DSDN_OK);
    }
    return DSDN_OK;
}

INSTEAD(int, client_get_manifest,
        (struct dsdn * a, const uint8_t owner[32], const uint8_t object[32], struct manifest *manifest,
         ERROR))
{
    (void)a, (void)owner, (void)object, (void)manifest;
    return dsdn_fail(why, DSDN_E_IO, "no node is reachable");
}

static void note_state(void *self, const struct dsdn_entry *entry)
{
    static const char *const names[] = {"current", "old", "unfinished", "expired", "other", "unknown"};
    (void)snprintf(strchr(self, 0), 16, "%s ", names[entry->state]);
}

static void versions_are_listed_oldest_first_with_their_states(void **state)
{
    static const char *const cases[][2] = {
        {"a3ua2.a1.", "old current unfinished "},  {"/3.a2.a1e", "expired current other "},
        {"a2.a2.a1.", "old unknown unknown "},     {"a2.a1.b1.", "current old current "},
        {"a2.a1.a1.", "old old current "},         {"b3.a2ua1.a1.", "unknown unknown unfinished current "},
        {"a3.?2.b1.", "unknown unknown current "}, {"a1.?1.", "unknown unknown "},
        {"?3ua2.a1.", "old current unfinished "},
    };
    static struct dsdn client;
    (void)state;
    for (size_t i = 0; i < sizeof cases / sizeof *cases; i++) {
        char states[128] = "";
        const char *unread = strchr(versions = cases[i][0], '?');
        assert_int_equal(dsdn_list_files(&client, NULL, note_state, states, NULL),
                         unread && unread[2] == '.' ? DSDN_E_INCOMPLETE : DSDN_OK);
        assert_string_equal(states, cases[i][1]);
    }
}

int main(void)
{
    const struct CMUnitTest tests[] = {cmocka_unit_test(versions_are_listed_oldest_first_with_their_states)};
    return cmocka_run_group_tests(tests, NULL, NULL);
}
