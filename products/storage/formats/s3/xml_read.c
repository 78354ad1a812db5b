#include "products/storage/formats/s3/xml.h"

#include <expat.h>
#include <stdlib.h>

/* Newer versions of Expat deprecate XML_GetCurrentLineNumber, and older ones lack its replacement. */
#pragma GCC diagnostic ignored "-Wdeprecated-declarations"

/* ---- characters that a key may have and XML 1.0 forbids ----
 * Expat refuses them, so each is replaced by a processing instruction <?c NUMBER?>, which the reader turns back. */

static bool is_forbidden(unsigned long c)
{
    return (c && c < ' ' && c != '\t' && c != '\n' && c != '\r') || c == 0xfffe || c == 0xffff;
}

/* Reads a character, written as itself or as a reference, if it may be a forbidden one.  Returns its length, or 0. */
static size_t read_character(const char *text, size_t left, unsigned long *c)
{
    char digits[12] = "";
    if (left >= 3 && memcmp(text, "\xef\xbf", 2) == 0) {
        *c = 0xffc0 + ((uint8_t)text[2] ^ 0x80ul);
        return 3;
    }
    *c = (uint8_t)*text;
    if (*c != '&') return 1;
    if (left < 4 || text[1] != '#') return 0;
    size_t start = text[2] == 'x' ? 3 : 2;
    memcpy(digits, text + start, left - start < sizeof digits ? left - start : sizeof digits - 1);
    size_t len = strspn(digits, start == 3 ? "0123456789abcdefABCDEF" : "0123456789");
    *c = strtoul(digits, NULL, start == 3 ? 16 : 10);
    return digits[len] == ';' ? start + len + 1 : 0;
}

static void hide_forbidden(const char *text, size_t len, struct dsdn_text *out)
{
    size_t from = 0;
    for (size_t at = 0; at < len; at++) {
        unsigned long c;
        if (text[at] == '<' && len - at >= 9 && memcmp(text + at, "<![CDATA[", 9) == 0) {
            const char *end = memmem(text + at, len - at, "]]>", 3);
            if (!end) break;
            at = (size_t)(end - text);
        }
        size_t step = read_character(text + at, len - at, &c);
        if (!step || !is_forbidden(c)) continue;
        dsdn_text_put(out, text + from, at - from);
        dsdn_text_format(out, "<?c %lu?>", c);
        from = at + step;
        at = from - 1;
    }
    dsdn_text_put(out, text + from, len - from);
}

/* ---- the tree ---- */

/* Strings are offsets into `strings`, and elements are indexes; the root's 0 means none. */
struct node {
    size_t name, text, child, next;
};

struct reader {
    XML_Parser parser;
    struct dsdn_text nodes, strings;
    struct {
        size_t node, last_child;
    } open[S3_XML_DEPTH_MAX];
    size_t depth;
    const char *problem;
};

static struct node *node_at(const struct reader *r, size_t index)
{
    return (struct node *)(void *)r->nodes.bytes + index;
}

static void refuse(struct reader *r, const char *problem)
{
    if (!r->problem) r->problem = problem;
    XML_StopParser(r->parser, XML_FALSE);
}

static void on_start(void *self, const char *name, const char **attributes)
{
    struct reader *r = self;
    const char *colon = strrchr(name, ':');
    size_t index = r->nodes.len / sizeof(struct node);
    (void)attributes;
    if (r->depth == S3_XML_DEPTH_MAX) refuse(r, "it is nested too deeply");
    if (r->problem) return;
    if (colon) name = colon + 1;
    struct node node = {.name = r->strings.len, .text = r->strings.len + strlen(name) + 1};
    dsdn_text_put(&r->strings, name, strlen(name) + 1);
    dsdn_text_put(&r->nodes, &node, sizeof node);
    if (r->nodes.failed) {
        refuse(r, "it has too many elements");
        return;
    }
    if (r->depth) {
        size_t *last = &r->open[r->depth - 1].last_child;
        struct node *parent = node_at(r, r->open[r->depth - 1].node);
        if (!*last) parent->text--; /* the zero byte that ends its name */
        *(*last ? &node_at(r, *last)->next : &parent->child) = index;
        *last = index;
    }
    r->open[r->depth].node = index;
    r->open[r->depth++].last_child = 0;
}

static void on_text(void *self, const char *text, int len)
{
    struct reader *r = self;
    if (!r->problem && r->depth && !r->open[r->depth - 1].last_child) dsdn_text_put(&r->strings, text, (size_t)len);
}

static void on_end(void *self, const char *name)
{
    struct reader *r = self;
    (void)name;
    on_text(r, "", 1);
    if (!r->problem) r->depth--;
}

static void on_instruction(void *self, const char *target, const char *data)
{
    unsigned long c = strtoul(data, NULL, 10);
    if (strcmp(target, "c") != 0 || !is_forbidden(c)) return;
    if (c < ' ')
        on_text(self, &(char){(char)c}, 1);
    else
        on_text(self, c == 0xfffe ? "\xef\xbf\xbe" : "\xef\xbf\xbf", 3);
}

static void on_doctype(void *self, const char *name, const char *system_id, const char *public_id, int has_subset)
{
    (void)name, (void)system_id, (void)public_id, (void)has_subset;
    refuse(self, "it has a DTD");
}

static struct s3_xml *assemble(const struct reader *r)
{
    size_t cnt = r->nodes.len / sizeof(struct node);
    struct s3_xml *tree = malloc(cnt * sizeof *tree + r->strings.len);
    if (!tree) return NULL;
    const char *strings = memcpy(tree + cnt, r->strings.bytes, r->strings.len);
    for (size_t i = 0; i < cnt; i++) {
        const struct node *n = node_at(r, i);
        tree[i] = (struct s3_xml){strings + n->name, strings + n->text, n->child ? tree + n->child : NULL, n->next ? tree + n->next : NULL};
    }
    return tree;
}

static int read_tree(struct reader *r, const struct dsdn_text *text, const char *root, struct s3_xml **document, struct s3_failure *failure)
{
    if (!r->parser || text->failed == DSDN_E_NO_MEMORY) return s3_fail(failure, S3_SLOW_DOWN);
    if (text->failed) return s3_fail(failure, S3_MESSAGE_TOO_LONG);
    XML_SetUserData(r->parser, r);
    XML_SetElementHandler(r->parser, on_start, on_end);
    XML_SetCharacterDataHandler(r->parser, on_text);
    XML_SetProcessingInstructionHandler(r->parser, on_instruction);
    XML_SetStartDoctypeDeclHandler(r->parser, on_doctype);
    if (XML_Parse(r->parser, text->bytes, (int)text->len, XML_TRUE) != XML_STATUS_OK)
        return s3_fail_with(failure, S3_MALFORMED_XML, "The XML is not valid in line %lu: %s.",
                            (unsigned long)XML_GetCurrentLineNumber(r->parser),
                            r->problem ? r->problem : XML_ErrorString(XML_GetErrorCode(r->parser)));
    if (r->strings.failed) return s3_fail(failure, S3_SLOW_DOWN);
    if (root && strcmp(r->strings.bytes, root) != 0) return s3_fail_with(failure, S3_MALFORMED_XML, "The root element must be %s.", root);
    *document = assemble(r);
    return *document ? S3_OK : s3_fail(failure, S3_SLOW_DOWN);
}

int s3_xml_parse(const void *bytes, size_t len, const char *root, struct s3_xml **document, struct s3_failure *failure)
{
    struct dsdn_text text;
    *document = NULL;
    if (!len) return s3_fail_with(failure, S3_MALFORMED_XML, "The request needs an XML body.");
    if (len > S3_XML_MAX) return s3_fail(failure, S3_MESSAGE_TOO_LONG);
    struct reader r = {.parser = XML_ParserCreate("UTF-8")};
    dsdn_text_init(&text, 2 * (size_t)S3_XML_MAX, 0);
    dsdn_text_init(&r.strings, 2 * (size_t)S3_XML_MAX, 0);
    dsdn_text_init(&r.nodes, S3_XML_ELEMENTS_MAX * sizeof(struct node), 0);
    hide_forbidden(bytes, len, &text);
    int rc = read_tree(&r, &text, root, document, failure);
    XML_ParserFree(r.parser);
    dsdn_text_free(&text);
    dsdn_text_free(&r.strings);
    dsdn_text_free(&r.nodes);
    return rc;
}

static const struct s3_xml *first_named(const struct s3_xml *element, const char *name)
{
    while (element && strcmp(element->name, name) != 0) element = element->next;
    return element;
}

const struct s3_xml *s3_xml_child(const struct s3_xml *parent, const char *name)
{
    return parent ? first_named(parent->child, name) : NULL;
}

const struct s3_xml *s3_xml_next(const struct s3_xml *element)
{
    return element ? first_named(element->next, element->name) : NULL;
}

const char *s3_xml_child_text(const struct s3_xml *parent, const char *name)
{
    const struct s3_xml *child = s3_xml_child(parent, name);
    return child ? child->text : NULL;
}
