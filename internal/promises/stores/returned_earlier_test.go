//go:build slow

package stores

import (
	"slices"

	"github.com/sheaf-go/sheaf"
	"github.com/sheaf-go/sheaf/entity"
)

// Version 1 of the library. Version 2 has types of the same names, and so is in the other package of
// tests. Stores hold the names of these types and of their fields.
type (
	Library struct{ Reader *Reader }
	Reader  struct {
		Visits int
		Home   *Address
		Books  []Book
	}
	Address struct{ City string }
	Book    struct {
		sheaf.Unknown
		Title string
	}

	// Browse changes each struct to which version 2 has added a field.
	Browse struct{}
)

func (Browse) Apply(_ *entity.Turn, r *Reader) error {
	r.Visits++
	if r.Home != nil {
		r.Home = &Address{City: r.Home.City + "!"}
	}
	slices.Reverse(r.Books)
	return nil
}

// EarlierLibrary returns version 1 of the app.
func EarlierLibrary() sheaf.App[string, entity.Event, entity.State[Library]] {
	app := entity.NewApp[Library]("library", entity.Applies[Browse]())
	app.Version = 1
	return app
}
