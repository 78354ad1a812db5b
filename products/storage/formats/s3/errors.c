#include "products/storage/formats/s3/errors.h"

#include "products/storage/formats/s3/xml.h"

#include <stdarg.h>
#include <stdio.h>

static const struct {
    const char *name;
    unsigned status;
    const char *message;
} codes[] = {{"OK", 200, ""},
#define X(name, xml, status, message) {#xml, status, message},
             S3_ERROR_LIST(X)
#undef X
};

int s3_fail(struct s3_failure *failure, enum s3_code code)
{
    return s3_fail_with(failure, code, "%s", codes[code].message);
}

int s3_fail_with(struct s3_failure *failure, enum s3_code code, const char *format, ...)
{
    va_list args;
    failure->code = code;
    va_start(args, format);
    vsnprintf(failure->message, sizeof failure->message, format, args);
    va_end(args);
    return (int)code;
}

const char *s3_code_name(enum s3_code code)
{
    return codes[code].name;
}

unsigned s3_code_status(enum s3_code code)
{
    return codes[code].status;
}

/* Without a namespace: botocore does not find the code in one. */
void s3_failure_xml(struct dsdn_text *out, const struct s3_failure *failure, const char *resource, const char *request_id)
{
    dsdn_text_format(out, S3_XML_DECLARATION "<Error>");
    s3_xml_string(out, "Code", s3_code_name(failure->code));
    s3_xml_string(out, "Message", failure->message);
    s3_xml_string(out, "Resource", resource);
    s3_xml_string(out, "RequestId", request_id);
    s3_xml_close(out, "Error");
}
