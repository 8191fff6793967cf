#include "base/number.h"

#include <math.h>
#include <stdbool.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#define THOUSANDTHS_BELOW 1e12 /* so that they have at most 15 digits */

/* Writes a number of whole thousandths, as resources are, without the cost of printf and strtod.
 * Returns false for any other number. */
static bool write_thousandths(double v, char *text)
{
	char digits[PK_REAL_TEXT_BYTES], *end = digits + sizeof(digits), *at = end;

	if (signbit(v) || v >= THOUSANDTHS_BELOW)
		return false;
	long long milli = llround(v * 1000);

	if ((double)milli / 1000 != v)
		return false;
	for (int place = -3; place <= 0 || milli > 0; place++, milli /= 10) {
		if (place == 0)
			*--at = '.';
		*--at = (char)('0' + milli % 10);
	}
	while (end[-1] == '0' && end[-2] != '.')
		end--;
	memcpy(text, at, (size_t)(end - at));
	text[end - at] = '\0';
	return true;
}

const char *pk_real_text(double v, char text[PK_REAL_TEXT_BYTES])
{
	if (isnan(v))
		return strcpy(text, "NaN");
	if (isinf(v))
		return strcpy(text, v > 0 ? "+Inf" : "-Inf");
	if (write_thousandths(v, text))
		return text;
	/* 15 digits always survive the way through a double, 17 always tell one from the next;
	 * zeros at the end are left out. */
	for (int digits = 15; digits <= 17; digits++) {
		snprintf(text, PK_REAL_TEXT_BYTES, "%.*G", digits, v);
		if (strtod(text, NULL) == v)
			break;
	}
	if (strpbrk(text, ".E") == NULL)
		strcat(text, ".0");
	return text;
}
