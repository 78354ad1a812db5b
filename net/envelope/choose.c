/* choose.c: whether a request asks for the three-part response, and at which level. */
#include "net/envelope.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

enum { MEDIA_RANGE_CAP = 256 };

static bool accepts_profile(const char *accept)
{
    while (accept && *accept) {
        char range[MEDIA_RANGE_CAP], *rest;
        size_t len = strcspn(accept, ",");
        bool named = false, refused = false;
        (void)snprintf(range, sizeof range, "%.*s", (int)len, accept);
        for (char *word = strtok_r(range, "; \t", &rest); word; word = strtok_r(NULL, "; \t", &rest)) {
            named |= !strcasecmp(word, "profile=" DSDN_ENVELOPE_PROFILE) ||
                     !strcasecmp(word, "profile=\"" DSDN_ENVELOPE_PROFILE "\"");
            refused |= !strncasecmp(word, "q=", 2) && !strpbrk(word, "123456789");
        }
        if (named && !refused) return true;
        accept += len + (accept[len] == ',');
    }
    return false;
}

/* Whether the text up to the first of `ends` is this word. */
static bool is_word(const char *text, const char *ends, const char *word)
{
    return strcspn(text, ends) == strlen(word) && strncasecmp(text, word, strlen(word)) == 0;
}

struct dsdn_envelope_choice dsdn_envelope_choose(const char *target, const char *accept)
{
    struct dsdn_envelope_choice c = {.wanted = accepts_profile(accept), .level = DSDN_LEVEL_PROOFS};
    bool declined = false;
    for (const char *at = target ? strchr(target, '?') : NULL; at; at = strchr(at + 1, '&')) {
        const char *name = at + 1, *value = name + strcspn(name, "=&");
        value += *value == '=';
        if (is_word(name, "=&", "level")) {
            c.wanted = true;
            c.level = (unsigned)(*value - '0');
            if (strcspn(value, "&") != 1 || c.level > DSDN_LEVEL_PROOFS)
                c.problem = "level must be 0, 1, 2 or 3";
        } else if (is_word(name, "=&", "envelope")) {
            c.wanted = is_word(value, "&", "") || is_word(value, "&", "1") || is_word(value, "&", "true");
            declined = is_word(value, "&", "0") || is_word(value, "&", "false");
            if (!c.wanted && !declined) c.problem = "envelope must be true, false, 1 or 0";
        } else {
            c.has_other_query = true;
        }
    }
    if (declined || c.problem) c.wanted = false;
    return c;
}
