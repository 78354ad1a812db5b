#include "products/compute/client/deploy/html.h"

#include <ctype.h>
#include <string.h>
#include <strings.h>

#define SPACE " \t\r\n\f"

struct attribute {
    const char *name, *value;
    size_t name_len, value_len;
};

static bool is_name(const char *text, size_t len, const char *name)
{
    return len == strlen(name) && strncasecmp(text, name, len) == 0;
}

/* False: *at is the end of the tag or of the text. */
static bool next_attribute(const char **at, struct attribute *a)
{
    const char *p = *at += strspn(*at, SPACE "/");
    if (!*p || *p == '>') return false;
    *a = (struct attribute){.name = p, .name_len = 1 + strcspn(p + 1, SPACE "/>="), .value = ""};
    p += a->name_len;
    p += strspn(p, SPACE);
    if (*p == '=') {
        p += 1 + strspn(p + 1, SPACE);
        bool quoted = *p == '"' || *p == '\'';
        a->value = p + quoted;
        a->value_len = strcspn(a->value, !quoted ? SPACE ">" : *p == '"' ? "\"" : "'");
        p = a->value + a->value_len;
        p += quoted && *p;
    }
    *at = p;
    return true;
}

/* Returns the place of `mark`, or the end of the text. */
static const char *find(const char *text, const char *mark)
{
    while (*(text = strchrnul(text, *mark)) && strncasecmp(text, mark, strlen(mark)) != 0) text++;
    return text;
}

static const char *skip_inert_content(const struct html_tag *tag)
{
    static const char *const ends[] = {"</script", "</style", "</textarea", "</title", "</template"};
    for (size_t i = 0; i < sizeof ends / sizeof *ends; i++)
        if (html_is(tag, ends[i] + 2)) return find(tag->content, ends[i]);
    return tag->content;
}

bool html_next_tag(const char **at, struct html_tag *tag)
{
    const char *p = *at;
    struct attribute skipped;
    while ((p = strchr(p, '<')) && !isalpha((unsigned char)*++p))
        if (strncmp(p, "!--", 3) == 0) p = find(p, "-->");
    if (!p) return false;
    tag->name = p;
    tag->attributes = p += strcspn(p, SPACE "/>");
    while (next_attribute(&p, &skipped)) continue;
    if (!*p) return false;
    tag->content = p + 1;
    *at = skip_inert_content(tag);
    return true;
}

bool html_is(const struct html_tag *tag, const char *name)
{
    return is_name(tag->name, (size_t)(tag->attributes - tag->name), name);
}

bool html_is_empty(const struct html_tag *tag)
{
    return strncmp(tag->content + strspn(tag->content, SPACE), "</", 2) == 0;
}

static const char *copy_trimmed(const char *text, size_t len, char value[HTML_VALUE_CAP])
{
    for (; len && strchr(SPACE, *text); len--) text++;
    while (len && strchr(SPACE, text[len - 1])) len--;
    if (len >= HTML_VALUE_CAP) len = 0;
    value[len] = 0;
    return memcpy(value, text, len);
}

const char *html_attribute(const struct html_tag *tag, const char *name, char value[HTML_VALUE_CAP])
{
    struct attribute a;
    for (const char *at = tag->attributes; next_attribute(&at, &a);)
        if (is_name(a.name, a.name_len, name)) return copy_trimmed(a.value, a.value_len, value);
    return copy_trimmed("", 0, value);
}

const char *html_title(const char *page, char value[HTML_VALUE_CAP])
{
    for (struct html_tag tag; html_next_tag(&page, &tag);)
        if (html_is(&tag, "title")) return copy_trimmed(tag.content, (size_t)(page - tag.content), value);
    return copy_trimmed("", 0, value);
}
