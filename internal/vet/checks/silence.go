package checks

import (
	"fmt"
	"go/ast"
	"go/token"
	"slices"
	"strings"
)

// directive begins a comment that silences one check on one line:
//
//	//sheaf:ok undo a number that is skipped does no harm
//
// After code, it counts for its own line. Otherwise it counts for the line below its group of comments.
const directive = "//sheaf:ok"

// silence is a line on which a check reports nothing.
type silence struct {
	file  *token.File
	line  int
	check string
}

func (p *pass) isSilenced(at ast.Node) bool {
	return p.silences[silence{p.Fset.File(at.Pos()), p.Line(at), p.check}]
}

// readSilences notes the silencing comments, and reports those that are wrong. These silence nothing.
func (p *pass) readSilences() {
	p.silences = map[silence]bool{}
	p.check = "comment"
	for _, file := range p.Files {
		for _, group := range file.Comments {
			for _, comment := range group.List {
				p.readSilence(file, group, comment)
			}
		}
	}
}

func (p *pass) readSilence(file *ast.File, group *ast.CommentGroup, comment *ast.Comment) {
	words := strings.Fields(comment.Text)
	switch {
	case words[0] != directive:
	case len(words) > 1 && !slices.Contains(Names(), words[1]):
		const text = "there is no check %q, so this silences nothing; name one of %s"
		p.emit(comment, nil, fmt.Sprintf(text, words[1], strings.Join(Names(), ", ")))
	case len(words) < 3:
		p.emit(comment, nil, "without a check and a reason this silences nothing; write "+directive+" CHECK REASON")
	default:
		line := p.Line(comment)
		if !p.hasCodeOn(file, line) {
			line = p.Fset.Position(group.End()).Line + 1
		}
		p.silences[silence{p.Fset.File(comment.Pos()), line, words[1]}] = true
	}
}

func (p *pass) hasCodeOn(file *ast.File, line int) bool {
	for n := range ast.Preorder(file) {
		switch n.(type) {
		case *ast.Comment, *ast.CommentGroup:
			continue
		}
		if p.Line(n) == line || p.Fset.Position(n.End()).Line == line {
			return true
		}
	}
	return false
}
