/* xml.h: reads the XML of requests and writes that of responses. */
#ifndef DSDN_STORAGE_FORMATS_S3_XML_H
#define DSDN_STORAGE_FORMATS_S3_XML_H

#include "products/storage/formats/s3/errors.h"

/* ---- reading ---- */

enum { S3_XML_MAX = 4 << 20, S3_XML_DEPTH_MAX = 16, S3_XML_ELEMENTS_MAX = 100000 };

/* Attributes and namespace prefixes are dropped. */
struct s3_xml {
    const char *name;
    const char *text; /* UTF-8, not trimmed; "" if the element has children */
    const struct s3_xml *child, *next;
};

/* s3_xml_parse makes one block of memory, for free().  The root must be named `root`, unless that is NULL.  A DTD is refused.
 * References to control characters (&#x1;) are accepted, as S3 does, so that every key can be named. */
int s3_xml_parse(const void *bytes, size_t len, const char *root, struct s3_xml **document, struct s3_failure *failure);

/* The first child, or the next sibling, of that name.  These take NULL, and return NULL if there is none. */
const struct s3_xml *s3_xml_child(const struct s3_xml *parent, const char *name);
const struct s3_xml *s3_xml_next(const struct s3_xml *element);
const char *s3_xml_child_text(const struct s3_xml *parent, const char *name);

/* ---- writing: failures stick in the text ---- */

#define S3_XML_TYPE        "application/xml"
#define S3_XML_DECLARATION "<?xml version=\"1.0\" encoding=\"UTF-8\"?>\n"

/* s3_xml_begin writes the declaration and opens the root in S3's namespace.  s3_xml_close ends it. */
void s3_xml_begin(struct dsdn_text *out, const char *root);
void s3_xml_open(struct dsdn_text *out, const char *name);
void s3_xml_close(struct dsdn_text *out, const char *name);

/* These write a whole element.  Control characters become references, and bytes that are not UTF-8 become U+FFFD.
 * s3_xml_string writes nothing for NULL. */
void s3_xml_string(struct dsdn_text *out, const char *name, const char *text);
/* For keys, prefixes, markers and delimiters.  `url`: the request has encoding-type=url. */
void s3_xml_key(struct dsdn_text *out, const char *name, struct dsdn_view key, bool url);
void s3_xml_number(struct dsdn_text *out, const char *name, uint64_t number);
void s3_xml_bool(struct dsdn_text *out, const char *name, bool value);
void s3_xml_date(struct dsdn_text *out, const char *name, uint64_t ms);
/* `etag` has no quotes; they are added. */
void s3_xml_etag(struct dsdn_text *out, const char *etag);

#endif
