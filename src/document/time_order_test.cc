#include "document/time_order.h"

#include <gtest/gtest.h>

#include <string>
#include <utility>

#include "document/json_order.h"

namespace ashlar {
namespace {

TEST(TimeOrder, RestatesEveryFormWithAZone) {
  for (const char* const time :
       {"2026-05-04T07:00:00Z", "2026-05-04T09:00:00+02:00", "2026-05-04 09:00:00+0200",
        "2026-05-04 09:00:00 +02", "2026-05-04t07:00z", "2026-05-04 07:00:00.000000 UTC",
        "2026-05-03T23:30:00-07:30", "2026-05-04T07:00:00.00 Z", "2026-05-04T07:00:00.000Z[UTC]",
        "2026-05-04T09:00:00+02:00[Europe/Rome]"})
    EXPECT_EQ(restated_time(time), "2026-05-04T07:00:00.000Z") << time;
  EXPECT_EQ(restated_time("2024-03-01T00:00:00.1234500+00:01"), "2024-02-29T23:59:00.123Z45");
  EXPECT_EQ(restated_time("2017-01-01T00:59:60+01:00"), "2016-12-31T23:59:60.000Z");
  EXPECT_EQ(restated_time("0000-01-01T00:00Z"), "0000-01-01T00:00:00.000Z");
}

TEST(TimeOrder, LeavesOtherTextAlone) {
  for (const char* const text :
       {"2026-05-04", "2026-05-04T07:00:00", "2026-02-30T07:00:00Z", "2026-05-04T24:00:00Z",
        "2026-05-04T07:00:00.Z", "2026-05-04T07:00:00Z ", "2026-05-04T07:00:00+24:00",
        "2026-05-04T07:00:00+02:", "0000-01-01T00:00+00:01", "9999-12-31T23:59-00:01"}) {
    EXPECT_EQ(restated_time(text), std::nullopt) << text;
    EXPECT_FALSE(has_time(JsonValue::string(text))) << text;
  }
  const JsonValue standard = JsonValue::string("2026-05-04T07:00:00.000Z5");
  EXPECT_TRUE(has_time(standard));
  EXPECT_FALSE(has_nonstandard_time(standard));
}

TEST(TimeOrder, ValuesAndKeysAscendWithTheInstants) {
  JsonValue before;
  std::string key_before;
  for (const char* const time : {"2026-05-04", "2026-05-04T09:00:00+02:00", "2026-05-04T08:00:00Z",
                                 "2026-05-04 08:00:00.00045Z", "2026-05-04T08:00:00.0005Z",
                                 "2026-05-04T08:00:00.001Z", "2026-05-03T23:00:00-10:00"}) {
    JsonValue value = JsonValue::array({JsonValue::string(time)});
    std::string key;
    append_order_key(value, false, &key);
    EXPECT_TRUE(comes_before(before, value)) << time;
    EXPECT_LT(key_before, key) << time;
    before = std::move(value);
    key_before = std::move(key);
  }
}

TEST(TimeOrder, BoundsOfTextWidenByDays) {
  EXPECT_EQ(lowest_form_from("2026-05-04T07"), "2026-05-03");
  EXPECT_EQ(highest_form_to("2026-05-04T07"), "2026-05-06");
  EXPECT_EQ(lowest_form_from("2026"), "2025-12-31");
  EXPECT_EQ(lowest_form_from("0"), "0");
  EXPECT_EQ(highest_form_to("9999-12-31"), ":");
}

}  // namespace
}  // namespace ashlar
