package s3

import (
	"errors"

	awshttp "github.com/aws/aws-sdk-go-v2/aws/transport/http"
	"github.com/aws/smithy-go"

	"github.com/sheaf-go/sheaf/backend/internal/driver"
)

// Judge implements [driver.Connection]. It reads the server's own error code where the library gives one code to
// different answers: a missing bucket or a wrong region does not mean that an object is missing, and a conflict does
// not mean that the key is taken.
func (c *connection) Judge(err error) driver.Verdict {
	if api, ok := errors.AsType[smithy.APIError](err); ok {
		switch api.ErrorCode() {
		case "NoSuchKey":
			return driver.Absent
		case "PreconditionFailed":
			return driver.Taken
		case "InvalidRange":
			return driver.Beyond
		case "SlowDown":
			return driver.Throttled
		case "RequestTimeout", "InternalError": // sent with status 400, or in the body of an answer with status 200
			return driver.Failed
		}
	}
	var response *awshttp.ResponseError
	if errors.As(err, &response) && response.HTTPStatusCode() != 0 {
		verdict := driver.OfStatus(response.HTTPStatusCode())
		if verdict == driver.Refused {
			c.environment.refused.Store(true)
		}
		return verdict
	}
	return driver.OfConnection(err)
}
